/// A map from numbers to values of 256 bytes.
import Prim "mo:prim";

persistent actor {
  type Tree = ?(Tree, Nat32, Blob, Tree);

  var tree : Tree = null;
  var puts : Nat32 = 0;

  /// Scatters the keys, which keeps the tree shallow.
  func hash(key : Nat32) : Nat32 = key *% 2654435761;

  func insert(tree : Tree, key : Nat32, value : Blob) : Tree {
    switch tree {
      case null ?(null, key, value, null);
      case (?(left, k, v, right)) {
        if (key < k) ?(insert(left, key, value), k, v, right)
        else if (key > k) ?(left, k, v, insert(right, key, value))
        else ?(left, k, value, right)
      };
    }
  };

  func find(tree : Tree, key : Nat32) : Blob {
    switch tree {
      case null "";
      case (?(left, k, v, right)) if (key < k) find(left, key) else if (key > k) find(right, key) else v;
    }
  };

  /// Stores a value that is generated from the seed. Returns the number of calls so far.
  public func put(key : Nat32, seed : Nat32) : async Nat32 {
    var x = seed;
    let bytes = Prim.Array_tabulate<Nat8>(256, func _ {
      x := x *% 1664525 +% 1013904223;
      Prim.natToNat8(Prim.nat32ToNat(x >> 24))
    });
    tree := insert(tree, hash(key), Prim.arrayToBlob(bytes));
    puts += 1;
    puts
  };

  /// Leaves an array of 10 000 words as garbage.
  public func litter() : async Nat { Prim.Array_init<Nat>(10_000, 1).size() };

  /// Returns a checksum of the values of `count` keys.
  public query func sum(first : Nat32, count : Nat32) : async Nat32 {
    var total : Nat32 = 0;
    var key = first;
    while (key < first + count) {
      for (b in find(tree, hash(key)).vals()) total := total *% 31 +% Prim.natToNat32(Prim.nat8ToNat(b));
      key += 1;
    };
    total
  };
};
