import Array "mo:core/Array"; // buggy
import Map "mo:core/Map";
import Nat "mo:core/Nat";
import Nat8 "mo:core/Nat8";

// Keeps invoices for ever. The bug copies them before an upgrade, at quadratic cost.
persistent actor {
  transient let invoices = Map.empty<Nat, Nat>(); // buggy
  var saved : [(Nat, Nat)] = []; // buggy
  let invoices = Map.empty<Nat, Nat>(); // fixed
  var issued = 0;

  public func issue(count : Nat8, amount : Nat) : async () {
    for (_ in Nat.range(0, Nat8.toNat(count))) {
      Map.add(invoices, Nat.compare, issued, amount);
      issued += 1;
    };
  };

  public query func invariant_invoices_are_kept() : async Bool { Map.size(invoices) == issued };

  system func preupgrade() { for (entry in Map.entries(invoices)) saved := Array.concat(saved, [entry]) }; // buggy
  system func postupgrade() { // buggy
    for ((id, amount) in saved.values()) Map.add(invoices, Nat.compare, id, amount); // buggy
    saved := []; // buggy
  }; // buggy
}
