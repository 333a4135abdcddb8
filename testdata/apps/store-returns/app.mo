// Bug: each line of a return is checked separately, so repeating a product refunds more units than were bought.
// A mail-order store with prices in cents and returns within 30 days of shipping.
import Array "mo:core/Array";
import List "mo:core/List";
import Map "mo:core/Map";
import Nat "mo:core/Nat";
import Nat32 "mo:core/Nat32";
import Principal "mo:core/Principal";
import Text "mo:core/Text";
import Time "mo:core/Time";

persistent actor class Store(manager : Principal) {
  type Item = { sku : Nat32; quantity : Nat };
  type Product = { var price : Nat; var stock : Nat };
  type Line = { sku : Nat32; product : Product; price : Nat; quantity : Nat; var returned : Nat };
  type State = { #placed; #paid; #shipped : Int; #cancelled };
  type Order = { buyer : Principal; lines : [Line]; total : Nat; var state : State; var refunded : Nat; var pending : [Item] };
  type Result<T> = { #ok : T; #err : Text };
  let products = Map.empty<Nat32, Product>();
  let orders = Map.empty<Text, Order>();

  func product(sku : Nat32) : ?Product = Map.get(products, Nat32.compare, sku);
  func order(id : Text) : ?Order = Map.get(orders, Text.compare, id);
  func units(items : [Item], sku : Nat32) : Nat { var n = 0; for (i in items.values()) if (i.sku == sku) n += i.quantity; n };

  public shared ({ caller }) func addProduct(a : { sku : Nat32; price : Nat; stock : Nat }) : async Result<()> {
    if (caller != manager) return #err "manager only";
    if (a.price == 0) return #err "invalid price";
    let null = product(a.sku) else return #err "product exists";
    #ok(Map.add<Nat32, Product>(products, Nat32.compare, a.sku, { var price = a.price; var stock = a.stock }))
  };
  public shared ({ caller }) func updateProduct(sku : Nat32, change : { #price : Nat; #restock : Nat }) : async Result<()> {
    if (caller != manager) return #err "manager only";
    let ?p = product(sku) else return #err "unknown product";
    switch change { case (#price 0) return #err "invalid price"; case (#price n) p.price := n; case (#restock n) p.stock += n };
    #ok
  };
  public shared ({ caller }) func placeOrder(items : [Item]) : async Result<{ id : Text; total : Nat }> {
    if (Principal.isAnonymous(caller) or items.size() == 0 or items.size() > 20) return #err "invalid order";
    let lines = List.empty<Line>();
    var total = 495; // Postage is not refunded.
    for (i in items.values()) {
      let ?p = product(i.sku) else return #err "unknown product";
      if (i.quantity == 0 or i.quantity > p.stock) return #err "quantity unavailable";
      if (units(items, i.sku) != i.quantity) return #err "duplicate product";
      List.add<Line>(lines, { sku = i.sku; product = p; price = p.price; quantity = i.quantity; var returned = 0 });
      total += p.price * i.quantity
    };
    for (l in List.values(lines)) l.product.stock -= l.quantity;
    let id = "SO-" # Nat.toText(10_001 + Map.size(orders));
    Map.add<Text, Order>(orders, Text.compare, id, { buyer = caller; lines = List.toArray(lines); total; var state = #placed; var refunded = 0; var pending = [] });
    #ok { id; total }
  };
  public shared ({ caller }) func pay(id : Text, amount : Nat) : async Result<()> {
    let ?o = order(id) else return #err "unknown order";
    if (caller != o.buyer or o.state != #placed) return #err "cannot pay";
    if (amount != o.total) return #err "wrong amount";
    o.state := #paid;
    #ok
  };
  public shared ({ caller }) func cancel(id : Text) : async Result<()> {
    let ?o = order(id) else return #err "unknown order";
    if (caller != o.buyer and caller != manager) return #err "denied";
    switch (o.state) { case (#placed) {}; case (#paid) o.refunded := o.total; case _ return #err "too late" };
    for (l in o.lines.values()) l.product.stock += l.quantity;
    o.state := #cancelled;
    #ok
  };
  public shared ({ caller }) func ship(id : Text) : async Result<()> {
    let ?o = order(id) else return #err "unknown order";
    if (caller != manager or o.state != #paid) return #err "cannot ship";
    o.state := #shipped(Time.now());
    #ok
  };
  public shared ({ caller }) func requestReturn(id : Text, items : [Item]) : async Result<()> {
    let ?o = order(id) else return #err "unknown order";
    if (caller != o.buyer) return #err "denied";
    let #shipped(at) = o.state else return #err "not shipped";
    if (Time.now() > at + 30 * 86_400_000_000_000) return #err "too late";
    if (o.pending.size() > 0 or items.size() == 0 or items.size() > 20) return #err "invalid return";
    for (i in items.values()) {
      let ?l = Array.find<Line>(o.lines, func l = l.sku == i.sku) else return #err "not in this order";
      let wanted = i.quantity; // buggy
      let wanted = units(items, i.sku); // fixed
      if (i.quantity == 0 or l.returned + wanted > l.quantity) return #err "invalid quantity"
    };
    o.pending := items;
    #ok
  };
  public shared ({ caller }) func decideReturn(id : Text, decision : { #restock; #scrap; #refuse }) : async Result<Nat> {
    let ?o = order(id) else return #err "unknown order";
    if (caller != manager or o.pending.size() == 0) return #err "cannot decide";
    if (decision != #refuse) for (l in o.lines.values()) {
      let n = units(o.pending, l.sku);
      l.returned += n;
      o.refunded += n * l.price;
      if (decision == #restock) l.product.stock += n
    };
    o.pending := [];
    #ok(o.refunded)
  };
  public query func skus() : async [Nat32] { Array.fromIter(Map.keys(products)) };
  public query func priceOf(sku : Nat32) : async ?Nat { do ? { product(sku)!.price } };
  public query func track(id : Text) : async ?State { do ? { order(id)!.state } };

  public query func invariant_refunds_within_total() : async Bool { for (o in Map.values(orders)) if (o.refunded > o.total) return false; true };
}
