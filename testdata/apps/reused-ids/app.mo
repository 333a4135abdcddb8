import Map "mo:core/Map";
import Nat "mo:core/Nat";

// Sells numbered tickets. The bug loses the next number in an upgrade, so new tickets replace old ones.
persistent actor {
  let holders = Map.empty<Nat, Principal>();
  transient var next = 1; // buggy
  var next = 1; // fixed
  var takings = 0;
  transient let price = 25;

  public shared ({ caller }) func buy() : async Nat {
    Map.add(holders, Nat.compare, next, caller);
    takings += price;
    next += 1;
    next - 1
  };

  public shared ({ caller }) func giveBack(ticket : Nat) : async Bool {
    if (Map.get(holders, Nat.compare, ticket) != ?caller) return false;
    Map.remove(holders, Nat.compare, ticket);
    takings -= price;
    true
  };

  public query func invariant_every_payment_has_a_ticket() : async Bool { takings == price * Map.size(holders) };
}
