import Error "mo:core/Error"; // fixed
import Map "mo:core/Map";
import Nat "mo:core/Nat";
import Principal "mo:core/Principal";

// Pays invoices with bounded-wait calls. The bug takes a timeout for a failure, although the bank may have paid.
persistent actor class (bankId : Principal) {
  transient let bank : actor { transfer : (Nat, Nat) -> async () } = actor (Principal.toText(bankId));

  // An invoice that stays #sent must be compared with the bank's statement.
  type Invoice = { amount : Nat; var status : { #open; #sent; #paid } };
  let invoices = Map.empty<Nat, Invoice>();

  public func approve(amount : Nat) : async Nat {
    let id = Map.size(invoices);
    let invoice : Invoice = { amount; var status = #open };
    Map.add(invoices, Nat.compare, id, invoice);
    id
  };

  public func pay(id : Nat) : async Bool {
    let ?invoice = Map.get(invoices, Nat.compare, id) else return false;
    if (invoice.status != #open) return false;
    invoice.status := #sent;
    try {
      await (with timeout = 30) bank.transfer(id, invoice.amount);
      invoice.status := #paid;
      true
    } catch _error {
      invoice.status := #open; // buggy
      switch (Error.code(_error)) { // fixed
        case (#system_transient or #destination_invalid or #call_error _) invoice.status := #open; // fixed
        case _ {}; // fixed
      }; // fixed
      false
    }
  };
}
