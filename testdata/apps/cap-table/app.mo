import List "mo:core/List";
import Map "mo:core/Map";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

// The share register of a company, with options and dividends. Shares are whole; money has 8 decimals.
// Bug: exercising an option adds shares without settling dividends first, so the new shares earn earlier dividends.
persistent actor class Register(board : Principal) {
  type Holder = { var shares : Nat; var settledAt : Nat; var credit : Nat; var frozen : Bool };
  type Grant = { holder : Principal; strike : Nat; vests : Int; expires : Int; var left : Nat };
  type Outcome = { #ok : Nat; #err : { #Denied; #Unknown; #NotAdmitted; #Admitted; #Frozen; #NoFunds; #NoShares; #NotVested; #Expired; #NothingDue; #Invalid : Text } };

  transient let unit = 100_000_000;
  transient let day = 86_400_000_000_000;
  transient let authorized = 10_000_000;
  let holders = Map.empty<Principal, Holder>();
  let cash = Map.empty<Principal, Nat>();
  let grants = List.empty<Grant>();
  var outstanding = 0;
  var reserved = 0;
  var treasury = 0;
  var dividends = 0;
  var perShare = 0;

  func get(m : Map.Map<Principal, Nat>, p : Principal) : Nat = switch (Map.get(m, Principal.compare, p)) { case (?n) n; case null 0 };
  func add(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) = Map.add(m, Principal.compare, p, get(m, p) + n);
  func take(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) : Bool { if (get(m, p) < n) return false; Map.add(m, Principal.compare, p, (get(m, p) - n) : Nat); true };
  func holder(p : Principal) : ?Holder = Map.get(holders, Principal.compare, p);
  func due(h : Holder) : Nat = h.credit + h.shares * (perShare - h.settledAt);
  func settle(h : Holder) { h.credit := due(h); h.settledAt := perShare };
  func available(shares : Nat) : Bool = shares > 0 and outstanding + reserved + shares <= authorized;

  public shared ({ caller }) func deposit(amount : Nat) : async Outcome {
    if (Principal.isAnonymous(caller)) return #err(#Denied);
    if (amount == 0 or amount > 1_000_000 * unit) return #err(#Invalid "amount");
    add(cash, caller, amount);
    #ok(get(cash, caller))
  };
  public shared ({ caller }) func withdraw(amount : Nat) : async Outcome {
    if (amount == 0 or not take(cash, caller, amount)) return #err(#NoFunds);
    #ok(get(cash, caller))
  };
  public shared ({ caller }) func bookRevenue(amount : Nat) : async Outcome {
    if (caller != board) return #err(#Denied);
    if (amount == 0 or amount > 1_000_000 * unit) return #err(#Invalid "amount");
    treasury += amount;
    #ok treasury
  };
  public shared ({ caller }) func admit(p : Principal) : async Outcome {
    if (caller != board) return #err(#Denied);
    if (Principal.isAnonymous(p)) return #err(#Invalid "holder");
    if (Map.containsKey(holders, Principal.compare, p)) return #err(#Admitted);
    Map.add<Principal, Holder>(holders, Principal.compare, p, { var shares = 0; var settledAt = perShare; var credit = 0; var frozen = false });
    #ok(Map.size(holders))
  };
  public shared ({ caller }) func setFrozen(a : { holder : Principal; frozen : Bool }) : async Outcome {
    if (caller != board) return #err(#Denied);
    let ?h = holder(a.holder) else return #err(#NotAdmitted);
    h.frozen := a.frozen;
    #ok(h.shares)
  };
  public shared ({ caller }) func issue(a : { to : Principal; shares : Nat }) : async Outcome {
    if (caller != board) return #err(#Denied);
    let ?h = holder(a.to) else return #err(#NotAdmitted);
    if (not available(a.shares)) return #err(#NoShares);
    settle(h);
    h.shares += a.shares;
    outstanding += a.shares;
    #ok(h.shares)
  };
  public shared ({ caller }) func transfer(a : { to : Principal; shares : Nat }) : async Outcome {
    let ?from = holder(caller) else return #err(#NotAdmitted);
    let ?to = holder(a.to) else return #err(#NotAdmitted);
    if (from.frozen or to.frozen) return #err(#Frozen);
    if (a.shares == 0 or a.shares > from.shares) return #err(#NoShares);
    settle(from);
    settle(to);
    from.shares -= a.shares;
    to.shares += a.shares;
    #ok(from.shares)
  };
  public shared ({ caller }) func grant(a : { to : Principal; shares : Nat; strike : Nat; cliffDays : Nat }) : async Outcome {
    if (caller != board) return #err(#Denied);
    let ?_ = holder(a.to) else return #err(#NotAdmitted);
    if (not available(a.shares)) return #err(#NoShares);
    if (a.strike < unit / 100 or a.strike > 1_000 * unit) return #err(#Invalid "strike");
    if (a.cliffDays > 4 * 365) return #err(#Invalid "cliff");
    reserved += a.shares;
    List.add<Grant>(grants, { holder = a.to; strike = a.strike; vests = Time.now() + a.cliffDays * day; expires = Time.now() + 10 * 365 * day; var left = a.shares });
    #ok(List.size(grants) - 1)
  };
  public shared ({ caller }) func revoke(id : Nat) : async Outcome {
    if (caller != board) return #err(#Denied);
    let ?g = List.get(grants, id) else return #err(#Unknown);
    if (g.left == 0) return #err(#NoShares);
    if (Time.now() >= g.vests and Time.now() < g.expires) return #err(#Invalid "the grant has vested");
    reserved -= g.left;
    g.left := 0;
    #ok id
  };
  public shared ({ caller }) func exercise(a : { grant : Nat; shares : Nat }) : async Outcome {
    let ?g = List.get(grants, a.grant) else return #err(#Unknown);
    if (g.holder != caller) return #err(#Denied);
    let ?h = holder(caller) else return #err(#NotAdmitted);
    if (h.frozen) return #err(#Frozen);
    if (Time.now() < g.vests) return #err(#NotVested);
    if (Time.now() >= g.expires) return #err(#Expired);
    if (a.shares == 0 or a.shares > g.left) return #err(#NoShares);
    if (not take(cash, caller, a.shares * g.strike)) return #err(#NoFunds);
    treasury += a.shares * g.strike;
    g.left -= a.shares;
    reserved -= a.shares;
    settle(h); // fixed
    h.shares += a.shares;
    outstanding += a.shares;
    #ok(h.shares)
  };
  public shared ({ caller }) func declareDividend(amount : Nat) : async Outcome {
    if (caller != board) return #err(#Denied);
    if (outstanding == 0) return #err(#NoShares);
    if (amount < unit) return #err(#Invalid "amount");
    if (amount > treasury) return #err(#NoFunds);
    let each = amount / outstanding;
    treasury -= each * outstanding;
    dividends += each * outstanding;
    perShare += each;
    #ok each
  };
  public shared ({ caller }) func claim() : async Outcome {
    let ?h = holder(caller) else return #err(#NotAdmitted);
    if (h.frozen) return #err(#Frozen);
    let amount = due(h);
    if (amount == 0) return #err(#NothingDue);
    if (amount > dividends) return #err(#NoFunds);
    settle(h);
    h.credit := 0;
    dividends -= amount;
    add(cash, caller, amount);
    #ok amount
  };
  public query func cashOf(p : Principal) : async Nat { get(cash, p) };
  public query func holding(p : Principal) : async ?{ shares : Nat; due : Nat; frozen : Bool } {
    let ?h = holder(p) else return null;
    ?{ shares = h.shares; due = due(h); frozen = h.frozen }
  };
  public query func option(id : Nat) : async ?{ holder : Principal; strike : Nat; vests : Int; left : Nat } {
    let ?g = List.get(grants, id) else return null;
    ?{ holder = g.holder; strike = g.strike; vests = g.vests; left = g.left }
  };
  public query func totals() : async { outstanding : Nat; reserved : Nat; treasury : Nat; dividends : Nat } { { outstanding; reserved; treasury; dividends } };

  public query func invariant_dividends_are_funded() : async Bool {
    var owed = 0;
    for (h in Map.values(holders)) owed += due(h);
    owed <= dividends
  };
}
