import Map "mo:core/Map";
import Option "mo:core/Option";
import Principal "mo:core/Principal";

// A shop that holds its customers' deposits and refunds them through a bank.
persistent actor Shop {
  // The first canister of a cluster has this principal. Modules are installed in the order of their names.
  transient let bank : actor { pay : (Principal, Nat) -> async () } = actor "rrkah-fqaaa-aaaaa-aaaaq-cai";
  let credits = Map.empty<Principal, Nat>();
  var received = 0;
  var refunded = 0;

  func credit(customer : Principal) : Nat = Option.get(Map.get(credits, Principal.compare, customer), 0);

  public shared ({ caller }) func deposit(amount : Nat) : async () {
    Map.add(credits, Principal.compare, caller, credit(caller) + amount);
    received += amount;
  };

  public shared ({ caller }) func refund() : async () {
    let amount = credit(caller);
    if (amount == 0) return;
    await bank.pay(caller, amount);
    Map.remove(credits, Principal.compare, caller);
    refunded += amount;
  };

  public query func invariant_refunds_are_covered() : async Bool { refunded <= received };
}
