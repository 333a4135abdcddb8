import Map "mo:core/Map";
import Option "mo:core/Option";
import Principal "mo:core/Principal";

// The first release of the savings bank in app.mo. It has no properties.
persistent actor {
  let balances = Map.empty<Principal, Nat>();

  func balance(owner : Principal) : Nat = Option.get(Map.get(balances, Principal.compare, owner), 0);

  public shared ({ caller }) func deposit(amount : Nat) : async () {
    Map.add(balances, Principal.compare, caller, balance(caller) + amount);
  };
}
