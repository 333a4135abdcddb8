import List "mo:core/List";
import Map "mo:core/Map";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

// Pooled bets on questions of yes or no. Each member starts with 1,000 points of 8 decimals. Winners share the losers' stakes.
// Bug: the timeout for a silent judge also voids a resolved market, so losers are owed stakes that winners have taken.
persistent actor class Forecasts(judge : Principal, members : [Principal]) {
  type Side = { #Yes; #No };
  type State = { #Open; #Resolved : Side; #Void };
  type Pool = { stakes : Map.Map<Principal, Nat>; var total : Nat };
  type Market = { author : Principal; question : Text; yes : Pool; no : Pool; var closes : Int; var state : State; var held : Nat };
  type Outcome = { #ok : Nat; #err : { #Denied; #Unknown; #Closed; #TooEarly; #WrongState; #NoFunds; #NothingDue; #Invalid : Text } };

  transient let unit = 100_000_000;
  transient let day = 86_400_000_000_000;
  let points = Map.empty<Principal, Nat>();
  let markets = List.empty<Market>();
  var fees = 0;

  func get(m : Map.Map<Principal, Nat>, p : Principal) : Nat = switch (Map.get(m, Principal.compare, p)) { case (?n) n; case null 0 };
  func add(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) = Map.add(m, Principal.compare, p, get(m, p) + n);
  func take(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) : Bool { if (get(m, p) < n) return false; Map.add(m, Principal.compare, p, (get(m, p) - n) : Nat); true };
  func pool(m : Market, s : Side) : Pool = switch s { case (#Yes) m.yes; case (#No) m.no };
  func newPool() : Pool = { stakes = Map.empty<Principal, Nat>(); var total = 0 };
  func betting(m : Market) : Bool = m.state == #Open and Time.now() < m.closes;
  func worth(m : Market, side : Side, stake : Nat) : Nat = switch (m.state) {
    case (#Resolved winner) if (winner == side) stake * (m.yes.total + m.no.total) / pool(m, side).total else 0;
    case _ stake;
  };
  func due(m : Market, p : Principal) : Nat = worth(m, #Yes, get(m.yes.stakes, p)) + worth(m, #No, get(m.no.stakes, p));
  if (Map.isEmpty(points)) for (p in members.values()) add(points, p, 1_000 * unit);

  public shared ({ caller }) func transfer(a : { to : Principal; amount : Nat }) : async Outcome {
    if (Principal.isAnonymous(a.to)) return #err(#Invalid "recipient");
    if (a.amount == 0 or not take(points, caller, a.amount)) return #err(#NoFunds);
    add(points, a.to, a.amount);
    #ok(get(points, caller))
  };
  public shared ({ caller }) func ask(a : { question : Text; days : Nat }) : async Outcome {
    if (a.question.size() < 5 or a.question.size() > 200) return #err(#Invalid "question");
    if (a.days == 0 or a.days > 180) return #err(#Invalid "days");
    if (not take(points, caller, 5 * unit)) return #err(#NoFunds);
    fees += 5 * unit;
    List.add<Market>(markets, { author = caller; question = a.question; yes = newPool(); no = newPool(); var closes = Time.now() + a.days * day; var state = #Open; var held = 0 });
    #ok(List.size(markets) - 1)
  };
  public shared ({ caller }) func extend(a : { market : Nat; days : Nat }) : async Outcome {
    let ?m = List.get(markets, a.market) else return #err(#Unknown);
    if (caller != m.author) return #err(#Denied);
    if (not betting(m)) return #err(#Closed);
    if (a.days == 0 or m.closes + a.days * day > Time.now() + 180 * day) return #err(#Invalid "days");
    m.closes += a.days * day;
    #ok(a.market)
  };
  public shared ({ caller }) func bet(a : { market : Nat; side : Side; amount : Nat }) : async Outcome {
    let ?m = List.get(markets, a.market) else return #err(#Unknown);
    if (caller == judge) return #err(#Denied);
    if (not betting(m)) return #err(#Closed);
    if (a.amount < unit) return #err(#Invalid "bet at least one point");
    if (not take(points, caller, a.amount)) return #err(#NoFunds);
    let p = pool(m, a.side);
    add(p.stakes, caller, a.amount);
    p.total += a.amount;
    m.held += a.amount;
    #ok(get(p.stakes, caller))
  };
  public shared ({ caller }) func retract(a : { market : Nat; side : Side; amount : Nat }) : async Outcome {
    let ?m = List.get(markets, a.market) else return #err(#Unknown);
    if (not betting(m)) return #err(#Closed);
    let p = pool(m, a.side);
    if (a.amount == 0 or not take(p.stakes, caller, a.amount)) return #err(#NoFunds);
    let fee = a.amount / 20;
    p.total -= a.amount;
    m.held -= a.amount;
    fees += fee;
    add(points, caller, a.amount - fee);
    #ok(get(p.stakes, caller))
  };
  public shared ({ caller }) func resolve(a : { market : Nat; winner : Side }) : async Outcome {
    if (caller != judge) return #err(#Denied);
    let ?m = List.get(markets, a.market) else return #err(#Unknown);
    if (m.state != #Open) return #err(#WrongState);
    if (Time.now() < m.closes) return #err(#TooEarly);
    m.state := if (m.yes.total == 0 or m.no.total == 0) #Void else #Resolved(a.winner);
    #ok(m.held)
  };
  public shared ({ caller }) func cancel(id : Nat) : async Outcome {
    let ?m = List.get(markets, id) else return #err(#Unknown);
    if (caller != judge and (caller != m.author or m.held > 0)) return #err(#Denied);
    if (m.state != #Open) return #err(#WrongState);
    m.state := #Void;
    #ok id
  };
  public func expire(id : Nat) : async Outcome {
    let ?m = List.get(markets, id) else return #err(#Unknown);
    if (m.state == #Void) return #err(#WrongState); // buggy
    if (m.state != #Open) return #err(#WrongState); // fixed
    if (Time.now() < m.closes + 7 * day) return #err(#TooEarly);
    m.state := #Void;
    #ok id
  };
  public shared ({ caller }) func claim(id : Nat) : async Outcome {
    let ?m = List.get(markets, id) else return #err(#Unknown);
    if (m.state == #Open) return #err(#TooEarly);
    let amount = due(m, caller);
    if (amount == 0) return #err(#NothingDue);
    if (amount > m.held) return #err(#NoFunds);
    Map.remove(m.yes.stakes, Principal.compare, caller);
    Map.remove(m.no.stakes, Principal.compare, caller);
    m.held -= amount;
    add(points, caller, amount);
    #ok amount
  };
  public shared ({ caller }) func payFees(to : Principal) : async Outcome {
    if (caller != judge) return #err(#Denied);
    if (Principal.isAnonymous(to)) return #err(#Invalid "recipient");
    if (fees == 0) return #err(#NothingDue);
    add(points, to, fees);
    fees := 0;
    #ok(get(points, to))
  };
  public query func balanceOf(p : Principal) : async Nat { get(points, p) };
  public query func count() : async Nat { List.size(markets) };
  public query func position(a : { market : Nat; member : Principal }) : async ?{ yes : Nat; no : Nat; worth : Nat } {
    let ?m = List.get(markets, a.market) else return null;
    ?{ yes = get(m.yes.stakes, a.member); no = get(m.no.stakes, a.member); worth = due(m, a.member) }
  };
  public query func market(id : Nat) : async ?{ question : Text; yes : Nat; no : Nat; closes : Int; state : State } {
    let ?m = List.get(markets, id) else return null;
    ?{ question = m.question; yes = m.yes.total; no = m.no.total; closes = m.closes; state = m.state }
  };

  public query func invariant_markets_cover_their_claims() : async Bool {
    for (m in List.values(markets)) {
      var owed = 0;
      for (stake in Map.values(m.yes.stakes)) owed += worth(m, #Yes, stake);
      for (stake in Map.values(m.no.stakes)) owed += worth(m, #No, stake);
      if (owed > m.held) return false;
    };
    true
  };
}
