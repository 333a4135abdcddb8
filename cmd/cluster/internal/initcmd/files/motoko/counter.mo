// A counter. Build it with ./build.sh, start a cluster with cluster up --detach, and then:
//
//   cluster install counter counter.wasm
//   cluster call counter add '(5)'
//   cluster query counter get
//   cluster call counter subtract '(9)'
//   cluster logs counter
//   cluster upgrade counter counter.wasm
//
// To search for calls and upgrades that break its property:
//
//   cluster fuzz --module counter.wasm
//
// Variables keep their values between messages. A message that traps changes nothing.

import Debug "mo:core/Debug";
import Runtime "mo:core/Runtime";

// A persistent actor keeps its variables over an upgrade, too.
persistent actor Counter {
  var count : Nat = 0;
  var added : Nat = 0;
  var subtracted : Nat = 0;

  public func add(n : Nat) : async Nat {
    Debug.print("adding " # debug_show n);
    count += n;
    added += n;
    count
  };

  public func subtract(n : Nat) : async Nat {
    if (n > count) Runtime.trap("the count cannot go below zero");
    count -= n;
    subtracted += n;
    count
  };

  public query func get() : async Nat { count };

  // A property: cluster fuzz, run and chaos fail if a query named invariant_* does not reply true.
  public query func invariant_count_adds_up() : async Bool { count + subtracted == added };
};
