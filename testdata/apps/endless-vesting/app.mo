import Int "mo:core/Int";
import Map "mo:core/Map";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

// Grants vest evenly over 90 days. The bug lets them go on vesting afterwards.
persistent actor {
  type Grant = { amount : Nat; start : Int; var claimed : Nat };
  let grants = Map.empty<Principal, Grant>();
  transient let period = 90 * 24 * 3600 * 1_000_000_000;

  public shared ({ caller }) func lock(amount : Nat) : async Bool {
    if (Map.containsKey(grants, Principal.compare, caller)) return false;
    let grant : Grant = { amount; start = Time.now(); var claimed = 0 };
    Map.add(grants, Principal.compare, caller, grant);
    true
  };

  public shared ({ caller }) func claim() : async Nat {
    let ?grant = Map.get(grants, Principal.compare, caller) else return 0;
    let elapsed = Int.abs(Time.now() - grant.start); // buggy
    let elapsed = Int.abs(Int.min(Time.now() - grant.start, period)); // fixed
    let due : Nat = grant.amount * elapsed / period - grant.claimed;
    grant.claimed += due;
    due
  };

  public query func invariant_claims_within_grants() : async Bool {
    for (grant in Map.values(grants)) if (grant.claimed > grant.amount) return false;
    true
  };
}
