// Keeps a mean price. Only one refresh runs at a time.
persistent actor {
  transient let exchange : actor { totals : () -> async (Nat, Nat) } = actor "rrkah-fqaaa-aaaaa-aaaaq-cai";
  var mean = 0;
  transient var busy = false;

  public func refresh() : async Bool {
    if busy return false;
    busy := true;
    try {
      let (money, goods) = await exchange.totals();
      mean := money / goods;
    } catch _ {}; // buggy
    busy := false; // buggy
    } catch _ {} finally { busy := false }; // fixed
    true
  };

  public query func price() : async Nat { mean };
  public query func at_rest_unlocked() : async Bool { not busy };
}
