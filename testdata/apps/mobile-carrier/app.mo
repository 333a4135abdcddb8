// Bug: closing a suspended line deletes the route of its old SIM, even if that SIM now serves another line.
// Prepaid phone lines. Suspension frees the SIM for reuse. Refused calls return null.
import Array "mo:core/Array";
import Map "mo:core/Map";
import Nat "mo:core/Nat";
import Nat64 "mo:core/Nat64";
import Principal "mo:core/Principal";
import Set "mo:core/Set";
import Text "mo:core/Text";

persistent actor class Carrier(operator : Principal) {
  type Plan = { #Basic; #Plus };
  type State = { #New; #Active; #Suspended; #Closed };
  type Line = { number : Nat64; var holder : Principal; var plan : Plan; var state : State; var sim : Text; var credit : Nat; var megabytes : Nat };
  let lines = Map.empty<Nat64, Line>();
  let sims = Set.empty<Text>();
  let routes = Map.empty<Text, Nat64>();
  var nextNumber : Nat64 = 447_700_900_000;

  func line(n : Nat64) : ?Line = Map.get(lines, Nat64.compare, n);
  func route(sim : Text) : ?Nat64 = Map.get(routes, Text.compare, sim);
  func check(ok : Bool) : ?() = if ok ?() else null;
  func owned(n : Nat64, p : Principal) : ?Line = do ? { let l = line(n)!; check(l.holder == p and l.state != #Closed)!; l };
  func available(sim : Text) : Bool = Set.contains(sims, Text.compare, sim) and route(sim) == null;
  func connect(l : Line, sim : Text) { l.sim := sim; l.state := #Active; Map.add(routes, Text.compare, sim, l.number) };
  func disconnect(l : Line) = Map.remove(routes, Text.compare, l.sim);

  public shared ({ caller }) func importSims(batch : [Text]) : async ?Nat { do ? {
    check(caller == operator and Array.all<Text>(batch, func s = s.size() >= 6 and s.size() <= 22))!;
    for (s in batch.values()) Set.add(sims, Text.compare, s);
    Set.size(sims)
  } };
  public shared ({ caller }) func retireSim(sim : Text) : async ?Nat { do ? {
    check(caller == operator and available(sim))!;
    Set.remove(sims, Text.compare, sim);
    Set.size(sims)
  } };
  public shared ({ caller }) func openLine(plan : Plan) : async ?Nat64 { do ? {
    check(not Principal.isAnonymous(caller))!;
    nextNumber += 1;
    Map.add<Nat64, Line>(lines, Nat64.compare, nextNumber, { number = nextNumber; var holder = caller; var plan; var state = #New; var sim = ""; var credit = 0; var megabytes = 0 });
    nextNumber
  } };
  public shared ({ caller }) func activate(number : Nat64, sim : Text) : async ?State { do ? {
    let l = owned(number, caller)!;
    check(l.state != #Active and available(sim))!;
    connect(l, sim);
    l.state
  } };
  public shared ({ caller }) func swapSim(number : Nat64, sim : Text) : async ?State { do ? {
    let l = owned(number, caller)!;
    check(l.state == #Active and available(sim))!;
    disconnect(l);
    connect(l, sim);
    l.state
  } };
  public shared ({ caller }) func suspend(number : Nat64) : async ?State { do ? {
    let l = owned(number, caller)!;
    check(l.state == #Active)!;
    disconnect(l);
    l.state := #Suspended;
    l.state
  } };
  public shared ({ caller }) func closeLine(number : Nat64) : async ?Nat { do ? {
    let l = owned(number, caller)!;
    disconnect(l); // buggy
    if (l.state == #Active) disconnect(l); // fixed
    let refund = l.credit;
    l.credit := 0;
    l.state := #Closed;
    refund
  } };
  public func topUp(number : Nat64, cents : Nat) : async ?Nat { do ? {
    let l = line(number)!;
    check(l.state != #Closed and cents >= 500 and cents <= 20_000)!;
    l.credit += cents;
    l.credit
  } };
  public shared ({ caller }) func buyBundle(number : Nat64) : async ?Nat { do ? {
    let l = owned(number, caller)!;
    let (price, size) = switch (l.plan) { case (#Basic) (800, 5_000); case (#Plus) (1_500, 20_000) };
    check(l.state == #Active and l.credit >= price)!;
    l.credit -= price;
    l.megabytes += size;
    l.megabytes
  } };
  public shared ({ caller }) func recordUsage(sim : Text, megabytes : Nat) : async ?Nat { do ? {
    check(caller == operator)!;
    let l = line(route(sim)!)!;
    l.megabytes -= Nat.min(megabytes, l.megabytes);
    l.megabytes
  } };
  public shared ({ caller }) func changePlan(number : Nat64, plan : Plan) : async ?Plan { do ? { owned(number, caller)!.plan := plan; plan } };
  public shared ({ caller }) func transferLine(number : Nat64, to : Principal) : async ?Principal { do ? { check(not Principal.isAnonymous(to))!; owned(number, caller)!.holder := to; to } };
  public query func lookup(sim : Text) : async ?Nat64 { route(sim) };
  public query func stateOf(number : Nat64) : async ?State { do ? { line(number)!.state } };
  public shared query ({ caller }) func creditOf(number : Nat64) : async ?Nat { do ? { owned(number, caller)!.credit } };

  public query func invariant_routes_match_active_lines() : async Bool {
    var active = 0;
    for (l in Map.values(lines)) if (l.state == #Active) { if (route(l.sim) != ?l.number) return false; active += 1 };
    active == Map.size(routes)
  };
}
