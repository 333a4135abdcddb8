// Bug: key rotation leaves confirmations under the old key, so one signer can confirm a payment twice.
// Treasuries with several signers and a delay before each payment. Invalid calls trap.
import Array "mo:core/Array";
import List "mo:core/List";
import Nat "mo:core/Nat";
import Principal "mo:core/Principal";
import Runtime "mo:core/Runtime";
import Set "mo:core/Set";
import Time "mo:core/Time";

persistent actor {
  type Safe = { keys : [var Principal]; threshold : Nat; var balance : Nat; var received : Nat; var frozenUntil : Int };
  type State = { #open; #queued : Int; #paid; #cancelled };
  type Vote = { seat : Nat; key : Principal };
  type Payment = { safe : Nat; proposer : Nat; to : Principal; amount : Nat; var votes : [Vote]; var state : State };
  transient let day = 86_400_000_000_000;
  let safes = List.empty<Safe>();
  let payments = List.empty<Payment>();

  func require(ok : Bool, reason : Text) { if (not ok) Runtime.trap(reason) };
  func seatOf(safe : Nat, p : Principal) : Nat {
    let keys = List.at(safes, safe).keys;
    for (i in keys.keys()) if (keys[i] == p) return i;
    Runtime.trap("not a signer")
  };

  public shared ({ caller }) func createSafe(cosigners : [Principal], threshold : Nat) : async Nat {
    let keys = Array.concat([caller], cosigners);
    require(threshold >= 1 and threshold <= keys.size() and keys.size() <= 10, "invalid threshold or size");
    require(Set.size(Set.fromIter<Principal>(keys.values(), Principal.compare)) == keys.size(), "duplicate signer");
    for (k in keys.values()) require(not Principal.isAnonymous(k), "anonymous signer");
    List.add<Safe>(safes, { keys = Array.toVarArray<Principal>(keys); threshold; var balance = 0; var received = 0; var frozenUntil = 0 });
    List.size(safes) - 1
  };
  public func deposit(safe : Nat, amount : Nat) : async () {
    require(amount > 0, "zero amount");
    let s = List.at(safes, safe);
    s.balance += amount;
    s.received += amount
  };
  public shared ({ caller }) func rotateKey(safe : Nat, key : Principal) : async () {
    let s = List.at(safes, safe);
    require(not Principal.isAnonymous(key), "anonymous signer");
    for (k in s.keys.values()) require(k != key, "duplicate signer");
    s.keys[seatOf(safe, caller)] := key;
    for (p in List.values(payments)) if (p.safe == safe) p.votes := Array.map<Vote, Vote>(p.votes, func v = if (v.key == caller) ({ v with key }) else v); // fixed
  };
  public shared ({ caller }) func submit(a : { safe : Nat; to : Principal; amount : Nat }) : async Nat {
    require(a.amount >= 10_000, "amount below minimum");
    List.add<Payment>(payments, { safe = a.safe; proposer = seatOf(a.safe, caller); to = a.to; amount = a.amount; var votes = []; var state = #open });
    List.size(payments) - 1
  };
  public shared ({ caller }) func confirm(id : Nat) : async () {
    let p = List.at(payments, id);
    let seat = seatOf(p.safe, caller);
    require(p.state == #open, "not open");
    for (v in p.votes.values()) require(v.key != caller, "already confirmed");
    p.votes := Array.concat<Vote>(p.votes, [{ seat; key = caller }]);
    if (p.votes.size() >= List.at(safes, p.safe).threshold) p.state := #queued(Time.now() + day)
  };
  public shared ({ caller }) func revoke(id : Nat) : async () {
    let p = List.at(payments, id);
    let seat = seatOf(p.safe, caller);
    require(p.state != #paid and p.state != #cancelled, "closed");
    require(Array.any<Vote>(p.votes, func v = v.seat == seat), "not confirmed");
    p.votes := Array.filter<Vote>(p.votes, func v = v.seat != seat);
    p.state := #open
  };
  public shared ({ caller }) func cancel(id : Nat) : async () {
    let p = List.at(payments, id);
    require(seatOf(p.safe, caller) == p.proposer and p.state != #paid, "cannot cancel");
    p.state := #cancelled
  };
  public shared ({ caller }) func freeze(safe : Nat) : async () {
    ignore seatOf(safe, caller);
    List.at(safes, safe).frozenUntil := Time.now() + 3 * day
  };
  public func execute(id : Nat) : async () {
    let p = List.at(payments, id);
    let s = List.at(safes, p.safe);
    let #queued(due) = p.state else Runtime.trap("not queued");
    require(Time.now() >= due and Time.now() < due + 14 * day, "outside the execution window");
    require(Time.now() >= s.frozenUntil, "frozen");
    require(s.balance >= p.amount, "insufficient funds");
    s.balance -= p.amount;
    p.state := #paid
  };
  public query func balance(safe : Nat) : async Nat { List.at(safes, safe).balance };
  public query func signers(safe : Nat) : async [Principal] { Array.fromVarArray(List.at(safes, safe).keys) };
  public query func status(id : Nat) : async State { List.at(payments, id).state };

  public query func invariant_paid_with_quorum() : async Bool {
    for (p in List.values(payments)) if (p.state == #paid) {
      let seats = Set.empty<Nat>();
      for (v in p.votes.values()) Set.add(seats, Nat.compare, v.seat);
      if (Set.size(seats) < List.at(safes, p.safe).threshold) return false
    };
    true
  };
  public query func invariant_funded() : async Bool { List.all<Safe>(safes, func s = s.balance <= s.received) };
}
