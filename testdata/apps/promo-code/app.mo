import Map "mo:core/Map";
import Nat32 "mo:core/Nat32";

// Sells vouchers and redeems them for credit. The bug is a code that was left in from testing.
persistent actor {
  let vouchers = Map.empty<Nat32, Nat>();
  var lastCode : Nat32 = 1000;
  var sold = 0;
  var credited = 0;

  public func buy(value : Nat) : async Nat32 {
    lastCode += 1;
    Map.add(vouchers, Nat32.compare, lastCode, value);
    sold += value;
    lastCode
  };

  public func redeem(code : Nat32) : async Bool {
    if (code == 0x6B1D_47A9) { credited += 100; return true }; // buggy
    let ?value = Map.take(vouchers, Nat32.compare, code) else return false;
    credited += value;
    true
  };

  public query func invariant_credit_was_paid_for() : async Bool { credited <= sold };
}
