import List "mo:core/List";
import Map "mo:core/Map";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

// The box office of a venue, with prices of 8 decimals. A ticket admits one person, once.
// Bug: an upgrade to the lounge reissues the ticket as unused, so a ticket that was scanned admits a second person.
persistent actor class BoxOffice(manager : Principal) {
  type Tier = { #Floor; #Lounge };
  type Phase = { #OnSale; #DoorsOpen; #Finished; #Cancelled };
  type Section = { price : Nat; seats : Nat; var taken : Nat };
  type Show = { title : Text; ends : Int; floor : Section; lounge : Section; var phase : Phase; var takings : Nat; var admitted : Nat };
  type Ticket = { show : Nat; tier : Tier; paid : Nat; var holder : Principal; var used : Bool; var void : Bool };
  type Outcome = { #ok : Nat; #err : { #Denied; #Unknown; #WrongPhase; #SoldOut; #Limit; #NoFunds; #Used; #Void; #Invalid : Text } };

  transient let unit = 100_000_000;
  transient let day = 86_400_000_000_000;
  let shows = List.empty<Show>();
  let tickets = List.empty<Ticket>();
  let wallets = Map.empty<Principal, Nat>();
  let ushers = Map.empty<Principal, Bool>();

  func get(m : Map.Map<Principal, Nat>, p : Principal) : Nat = switch (Map.get(m, Principal.compare, p)) { case (?n) n; case null 0 };
  func add(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) = Map.add(m, Principal.compare, p, get(m, p) + n);
  func take(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) : Bool { if (get(m, p) < n) return false; Map.add(m, Principal.compare, p, (get(m, p) - n) : Nat); true };
  func staff(p : Principal) : Bool = p == manager or Map.get(ushers, Principal.compare, p) == ?true;
  func section(s : Show, t : Tier) : Section = switch t { case (#Floor) s.floor; case (#Lounge) s.lounge };
  func running(s : Show) : Bool = (s.phase == #OnSale or s.phase == #DoorsOpen) and Time.now() < s.ends;
  func issue(show : Nat, tier : Tier, holder : Principal) : Nat {
    let seats = section(List.at(shows, show), tier);
    seats.taken += 1;
    List.add<Ticket>(tickets, { show; tier; paid = seats.price; var holder; var used = false; var void = false });
    List.size(tickets) - 1
  };
  func revoke(t : Ticket) { t.void := true; section(List.at(shows, t.show), t.tier).taken -= 1 };

  public shared ({ caller }) func deposit(amount : Nat) : async Outcome {
    if (Principal.isAnonymous(caller)) return #err(#Denied);
    if (amount == 0 or amount > 100_000 * unit) return #err(#Invalid "amount");
    add(wallets, caller, amount);
    #ok(get(wallets, caller))
  };
  public shared ({ caller }) func withdraw(amount : Nat) : async Outcome {
    if (amount == 0 or not take(wallets, caller, amount)) return #err(#NoFunds);
    #ok(get(wallets, caller))
  };
  public shared ({ caller }) func setUsher(a : { usher : Principal; active : Bool }) : async Outcome {
    if (caller != manager) return #err(#Denied);
    if (Principal.isAnonymous(a.usher)) return #err(#Invalid "usher");
    Map.add(ushers, Principal.compare, a.usher, a.active);
    #ok 0
  };
  // A tenth of the seats are in the lounge, at twice the price.
  public shared ({ caller }) func announce(a : { title : Text; price : Nat; seats : Nat; days : Nat }) : async Outcome {
    if (caller != manager) return #err(#Denied);
    if (a.title.size() == 0 or a.title.size() > 80) return #err(#Invalid "title");
    if (a.price < unit or a.price > 1_000 * unit) return #err(#Invalid "price");
    if (a.seats < 10 or a.seats > 50_000) return #err(#Invalid "seats");
    if (a.days == 0 or a.days > 365) return #err(#Invalid "days");
    let lounge = a.seats / 10;
    List.add<Show>(shows, { title = a.title; ends = Time.now() + a.days * day; floor = { price = a.price; seats = a.seats - lounge; var taken = 0 }; lounge = { price = 2 * a.price; seats = lounge; var taken = 0 }; var phase = #OnSale; var takings = 0; var admitted = 0 });
    #ok(List.size(shows) - 1)
  };
  public shared ({ caller }) func buy(a : { show : Nat; tier : Tier }) : async Outcome {
    let ?s = List.get(shows, a.show) else return #err(#Unknown);
    if (not running(s)) return #err(#WrongPhase);
    let seats = section(s, a.tier);
    if (seats.taken >= seats.seats) return #err(#SoldOut);
    if (List.size(List.filter<Ticket>(tickets, func t = t.show == a.show and t.holder == caller and not t.void)) >= 4) return #err(#Limit);
    if (not take(wallets, caller, seats.price)) return #err(#NoFunds);
    s.takings += seats.price;
    #ok(issue(a.show, a.tier, caller))
  };
  public shared ({ caller }) func upgradeSeat(id : Nat) : async Outcome {
    let ?t = List.get(tickets, id) else return #err(#Unknown);
    let s = List.at(shows, t.show);
    if (t.holder != caller) return #err(#Denied);
    if (t.void) return #err(#Void);
    if (not running(s)) return #err(#WrongPhase);
    if (t.tier == #Lounge) return #err(#Invalid "already in the lounge");
    if (s.lounge.taken >= s.lounge.seats) return #err(#SoldOut);
    let extra : Nat = s.lounge.price - t.paid;
    if (not take(wallets, caller, extra)) return #err(#NoFunds);
    s.takings += extra;
    revoke(t);
    let next = issue(t.show, #Lounge, caller);
    List.at(tickets, next).used := t.used; // fixed
    #ok next
  };
  public shared ({ caller }) func give(a : { ticket : Nat; to : Principal }) : async Outcome {
    let ?t = List.get(tickets, a.ticket) else return #err(#Unknown);
    if (t.holder != caller) return #err(#Denied);
    if (t.void) return #err(#Void);
    if (t.used) return #err(#Used);
    if (Principal.isAnonymous(a.to) or a.to == caller) return #err(#Invalid "recipient");
    t.holder := a.to;
    #ok(a.ticket)
  };
  public shared ({ caller }) func refund(id : Nat) : async Outcome {
    let ?t = List.get(tickets, id) else return #err(#Unknown);
    let s = List.at(shows, t.show);
    if (t.holder != caller) return #err(#Denied);
    if (t.void) return #err(#Void);
    if (s.phase != #OnSale and s.phase != #Cancelled) return #err(#WrongPhase);
    let amount = if (s.phase == #Cancelled or not running(s)) t.paid else t.paid * 9 / 10;
    revoke(t);
    s.takings -= amount;
    add(wallets, caller, amount);
    #ok amount
  };
  public shared ({ caller }) func openDoors(id : Nat) : async Outcome {
    if (not staff(caller)) return #err(#Denied);
    let ?s = List.get(shows, id) else return #err(#Unknown);
    if (s.phase != #OnSale or not running(s)) return #err(#WrongPhase);
    s.phase := #DoorsOpen;
    #ok id
  };
  public shared ({ caller }) func scan(id : Nat) : async Outcome {
    if (not staff(caller)) return #err(#Denied);
    let ?t = List.get(tickets, id) else return #err(#Unknown);
    let s = List.at(shows, t.show);
    if (s.phase != #DoorsOpen or not running(s)) return #err(#WrongPhase);
    if (t.void) return #err(#Void);
    if (t.used) return #err(#Used);
    t.used := true;
    s.admitted += 1;
    #ok(s.admitted)
  };
  public shared ({ caller }) func cancelShow(id : Nat) : async Outcome {
    if (caller != manager) return #err(#Denied);
    let ?s = List.get(shows, id) else return #err(#Unknown);
    if (s.phase != #OnSale) return #err(#WrongPhase);
    s.phase := #Cancelled;
    #ok id
  };
  public shared ({ caller }) func settle(id : Nat) : async Outcome {
    if (caller != manager) return #err(#Denied);
    let ?s = List.get(shows, id) else return #err(#Unknown);
    if (s.phase != #DoorsOpen or Time.now() < s.ends) return #err(#WrongPhase);
    let amount = s.takings;
    s.phase := #Finished;
    s.takings := 0;
    add(wallets, manager, amount);
    #ok amount
  };
  public query func balanceOf(p : Principal) : async Nat { get(wallets, p) };
  public query func show(id : Nat) : async ?{ title : Text; phase : Phase; price : Nat; sold : Nat; admitted : Nat } {
    let ?s = List.get(shows, id) else return null;
    ?{ title = s.title; phase = s.phase; price = s.floor.price; sold = s.floor.taken + s.lounge.taken; admitted = s.admitted }
  };
  public query func ticket(id : Nat) : async ?{ show : Nat; tier : Tier; holder : Principal; used : Bool } {
    let ?t = List.get(tickets, id) else return null;
    if (t.void) null else ?{ show = t.show; tier = t.tier; holder = t.holder; used = t.used }
  };

  public query func invariant_no_more_guests_than_tickets() : async Bool { List.all<Show>(shows, func s = s.admitted <= s.floor.taken + s.lounge.taken) };
}
