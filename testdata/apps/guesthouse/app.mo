import Int "mo:core/Int";
import List "mo:core/List";
import Map "mo:core/Map";
import Nat "mo:core/Nat";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

// A guesthouse with prices of 8 decimals. Nights are numbered from the opening day. An unpaid hold lasts for a day.
// Bug: cancelling a lapsed hold frees its nights in the calendar, even if another booking has taken them since.
persistent actor class Guesthouse(host : Principal) {
  type State = { #Held; #Paid; #CheckedIn; #Completed; #Cancelled };
  type Room = { name : Text; beds : Nat; calendar : Map.Map<Nat, Nat>; var rate : Nat; var listed : Bool };
  type Booking = { guest : Principal; room : Nat; first : Nat; end : Nat; price : Nat; lapses : Int; var state : State; var stars : ?Nat };
  type Outcome = { #ok : Nat; #err : { #Denied; #Unknown; #Unavailable; #WrongState; #Lapsed; #TooEarly; #TooLate; #TooManyHolds; #NoFunds; #Invalid : Text } };

  transient let unit = 100_000_000;
  transient let day = 86_400_000_000_000;
  let opened = Time.now();
  let rooms = List.empty<Room>();
  let bookings = List.empty<Booking>();
  let wallets = Map.empty<Principal, Nat>();

  func get(m : Map.Map<Principal, Nat>, p : Principal) : Nat = switch (Map.get(m, Principal.compare, p)) { case (?n) n; case null 0 };
  func add(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) = Map.add(m, Principal.compare, p, get(m, p) + n);
  func take(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) : Bool { if (get(m, p) < n) return false; Map.add(m, Principal.compare, p, (get(m, p) - n) : Nat); true };
  func currentDay() : Nat = Int.abs(Time.now() - opened) / day;
  func holding(b : Booking) : Bool = b.state == #Held and Time.now() < b.lapses;
  func live(b : Booking) : Bool = holding(b) or b.state == #Paid or b.state == #CheckedIn;
  func validRate(n : Nat) : Bool = n >= unit and n <= 5_000 * unit;
  func vacant(r : Room, night : Nat) : Bool {
    let ?id = Map.get(r.calendar, Nat.compare, night) else return true;
    not live(List.at(bookings, id))
  };
  func release(id : Nat, b : Booking) {
    let calendar = List.at(rooms, b.room).calendar;
    for (night in Nat.range(b.first, b.end)) {
      Map.remove(calendar, Nat.compare, night); // buggy
      if (Map.get(calendar, Nat.compare, night) == ?id) Map.remove(calendar, Nat.compare, night); // fixed
    }
  };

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
  public shared ({ caller }) func addRoom(a : { name : Text; beds : Nat; rate : Nat }) : async Outcome {
    if (caller != host) return #err(#Denied);
    if (a.name.size() == 0 or a.name.size() > 40) return #err(#Invalid "name");
    if (a.beds == 0 or a.beds > 8) return #err(#Invalid "beds");
    if (not validRate(a.rate)) return #err(#Invalid "rate");
    List.add<Room>(rooms, { name = a.name; beds = a.beds; calendar = Map.empty<Nat, Nat>(); var rate = a.rate; var listed = true });
    #ok(List.size(rooms) - 1)
  };
  public shared ({ caller }) func updateRoom(a : { room : Nat; rate : Nat; listed : Bool }) : async Outcome {
    if (caller != host) return #err(#Denied);
    let ?r = List.get(rooms, a.room) else return #err(#Unknown);
    if (not validRate(a.rate)) return #err(#Invalid "rate");
    r.rate := a.rate;
    r.listed := a.listed;
    #ok(a.room)
  };
  public shared ({ caller }) func hold(a : { room : Nat; arrival : Nat; nights : Nat; guests : Nat }) : async Outcome {
    if (Principal.isAnonymous(caller)) return #err(#Denied);
    let ?r = List.get(rooms, a.room) else return #err(#Unknown);
    if (not r.listed) return #err(#Unavailable);
    if (a.guests == 0 or a.guests > r.beds) return #err(#Invalid "guests");
    if (a.nights == 0 or a.nights > 28) return #err(#Invalid "nights");
    if (a.arrival < currentDay() or a.arrival > currentDay() + 365) return #err(#Invalid "arrival");
    if (List.size(List.filter<Booking>(bookings, func b = b.guest == caller and holding(b))) >= 3) return #err(#TooManyHolds);
    let end = a.arrival + a.nights;
    for (night in Nat.range(a.arrival, end)) if (not vacant(r, night)) return #err(#Unavailable);
    let id = List.size(bookings);
    let price = r.rate * a.nights * (if (a.nights >= 7) 90 else 100) / 100;
    List.add<Booking>(bookings, { guest = caller; room = a.room; first = a.arrival; end; price; lapses = Time.now() + day; var state = #Held; var stars = null });
    for (night in Nat.range(a.arrival, end)) Map.add(r.calendar, Nat.compare, night, id);
    #ok id
  };
  public shared ({ caller }) func pay(id : Nat) : async Outcome {
    let ?b = List.get(bookings, id) else return #err(#Unknown);
    if (caller != b.guest) return #err(#Denied);
    if (b.state != #Held) return #err(#WrongState);
    if (not holding(b)) return #err(#Lapsed);
    if (not take(wallets, caller, b.price)) return #err(#NoFunds);
    b.state := #Paid;
    #ok(b.price)
  };
  public shared ({ caller }) func cancel(id : Nat) : async Outcome {
    let ?b = List.get(bookings, id) else return #err(#Unknown);
    if (caller != b.guest and caller != host) return #err(#Denied);
    if (b.state != #Held and b.state != #Paid) return #err(#WrongState);
    var refund = 0;
    if (b.state == #Paid) {
      if (currentDay() > b.first) return #err(#TooLate);
      refund := if (caller == host or currentDay() + 7 <= b.first) b.price else b.price / 2;
      add(wallets, b.guest, refund);
      add(wallets, host, b.price - refund);
    };
    b.state := #Cancelled;
    release(id, b);
    #ok refund
  };
  public shared ({ caller }) func checkIn(id : Nat) : async Outcome {
    let ?b = List.get(bookings, id) else return #err(#Unknown);
    if (caller != b.guest) return #err(#Denied);
    if (b.state != #Paid) return #err(#WrongState);
    if (currentDay() < b.first) return #err(#TooEarly);
    if (currentDay() >= b.end) return #err(#TooLate);
    b.state := #CheckedIn;
    #ok id
  };
  public shared ({ caller }) func checkOut(id : Nat) : async Outcome {
    let ?b = List.get(bookings, id) else return #err(#Unknown);
    if (caller != b.guest and caller != host) return #err(#Denied);
    if (b.state != #CheckedIn and b.state != #Paid) return #err(#WrongState);
    if ((caller == host or b.state == #Paid) and currentDay() < b.end) return #err(#TooEarly);
    b.state := #Completed;
    add(wallets, host, b.price);
    release(id, b);
    #ok id
  };
  public shared ({ caller }) func review(a : { booking : Nat; stars : Nat }) : async Outcome {
    let ?b = List.get(bookings, a.booking) else return #err(#Unknown);
    if (caller != b.guest) return #err(#Denied);
    if (b.state != #Completed or b.stars != null) return #err(#WrongState);
    if (a.stars == 0 or a.stars > 5) return #err(#Invalid "stars");
    b.stars := ?a.stars;
    #ok(a.stars)
  };
  public query func today() : async Nat { currentDay() };
  public query func balanceOf(p : Principal) : async Nat { get(wallets, p) };
  public query func isVacant(a : { room : Nat; night : Nat }) : async Bool {
    let ?r = List.get(rooms, a.room) else return false;
    r.listed and vacant(r, a.night)
  };
  public query func booking(id : Nat) : async ?{ guest : Principal; room : Nat; first : Nat; end : Nat; price : Nat; state : State } {
    let ?b = List.get(bookings, id) else return null;
    ?{ guest = b.guest; room = b.room; first = b.first; end = b.end; price = b.price; state = b.state }
  };

  public query func invariant_no_night_is_booked_twice() : async Bool {
    let current = List.toArray(List.filter<Booking>(bookings, live));
    for (i in current.keys()) for (j in Nat.range(0, i)) {
      let (a, b) = (current[i], current[j]);
      if (a.room == b.room and a.first < b.end and b.first < a.end) return false;
    };
    true
  };
}
