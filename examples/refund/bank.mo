// A stand-in for a ledger: it pays what it is told to pay.
persistent actor Bank {
  var paid = 0;

  public func pay(_to : Principal, amount : Nat) : async () { paid += amount };

  public query func total() : async Nat { paid };
}
