import Map "mo:core/Map";
import Option "mo:core/Option";
import Principal "mo:core/Principal";

// The second release of a savings bank adds withdrawals and a total. The bug starts the total at 0, which is right
// only for a new installation.
persistent actor {
  let balances = Map.empty<Principal, Nat>();

  func balance(owner : Principal) : Nat = Option.get(Map.get(balances, Principal.compare, owner), 0);

  func sum() : Nat {
    var total = 0;
    for (amount in Map.values(balances)) total += amount;
    total
  };

  var reserves = 0; // buggy
  var reserves = sum(); // fixed

  public shared ({ caller }) func deposit(amount : Nat) : async () {
    Map.add(balances, Principal.compare, caller, balance(caller) + amount);
    reserves += amount;
  };

  public shared ({ caller }) func withdraw(amount : Nat) : async Bool {
    if (amount > balance(caller)) return false;
    Map.add(balances, Principal.compare, caller, balance(caller) - amount : Nat);
    reserves -= amount;
    true
  };

  public query func invariant_reserves_match_balances() : async Bool { reserves == sum() };
}
