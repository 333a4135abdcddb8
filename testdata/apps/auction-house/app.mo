// Bug: relisting an unsold lot keeps its refunded top bid, which is then refunded again or paid to the seller.
// Timed auctions with reserves, appraisal and ICRC accounts.
import Array "mo:core/Array";
import Blob "mo:core/Blob";
import List "mo:core/List";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

persistent actor class Auctions(house : Principal) {
  type Account = { owner : Principal; subaccount : ?Blob };
  type Wallet = { account : Account; var free : Nat };
  type Terms = { opening : Nat; reserve : Nat; hours : Nat };
  type State = { #Consigned; #Live; #Unsold; #Sold; #Withdrawn };
  type Lot = { seller : Principal; title : Text; var terms : Terms; var ends : Int; var state : State; var top : ?(Account, Nat) };
  type Result = { #Ok : Nat; #Err : { #Unauthorized; #NotFound; #BadState; #BadArgument; #InsufficientFunds; #TooLow : { minimum : Nat } } };
  transient let hour = 3_600_000_000_000;
  let wallets = List.empty<Wallet>();
  let lots = List.empty<Lot>();
  var held : Int = 0;
  var fees = 0;
  var feeBps = 500;

  func subaccount(a : Account) : Blob = switch (a.subaccount) { case (?b) b; case null Blob.fromArray(Array.repeat<Nat8>(0, 32)) };
  func wallet(a : Account) : Wallet {
    let account = { owner = a.owner; subaccount = ?subaccount(a) };
    for (w in List.values(wallets)) if (w.account == account) return w;
    let w : Wallet = { account; var free = 0 };
    List.add(wallets, w);
    w
  };
  func valid(t : Terms) : Bool = t.opening >= 100 and t.reserve >= t.opening and t.hours >= 1 and t.hours <= 336;
  func refund(l : Lot) = switch (l.top) { case (?(a, n)) wallet(a).free += n; case null {} };
  func start(l : Lot) { l.state := #Live; l.ends := Time.now() + l.terms.hours * hour };

  public shared ({ caller }) func credit(to : Account, amount : Nat) : async Result {
    if (caller != house) return #Err(#Unauthorized);
    if (amount == 0 or subaccount(to).size() != 32) return #Err(#BadArgument);
    wallet(to).free += amount;
    held += amount;
    #Ok(wallet(to).free)
  };
  public shared ({ caller }) func withdraw(a : { from_subaccount : ?Blob; amount : Nat }) : async Result {
    let w = wallet({ owner = caller; subaccount = a.from_subaccount });
    if (w.free < a.amount) return #Err(#InsufficientFunds);
    w.free -= a.amount;
    held -= a.amount;
    #Ok(w.free)
  };
  public shared ({ caller }) func consign(title : Text, terms : Terms) : async Result {
    if (Principal.isAnonymous(caller)) return #Err(#Unauthorized);
    if (title == "" or title.size() > 100 or not valid(terms)) return #Err(#BadArgument);
    List.add<Lot>(lots, { seller = caller; title; var terms; var ends = 0; var state = #Consigned; var top = null });
    #Ok(List.size(lots) - 1)
  };
  public shared ({ caller }) func appraise(id : Nat, genuine : Bool) : async Result {
    if (caller != house) return #Err(#Unauthorized);
    let ?l = List.get(lots, id) else return #Err(#NotFound);
    if (l.state != #Consigned) return #Err(#BadState);
    if (genuine) start(l) else l.state := #Withdrawn;
    #Ok id
  };
  public shared ({ caller }) func bid(a : { lot : Nat; from_subaccount : ?Blob; amount : Nat }) : async Result {
    let ?l = List.get(lots, a.lot) else return #Err(#NotFound);
    if (caller == l.seller) return #Err(#Unauthorized);
    if (l.state != #Live or Time.now() >= l.ends) return #Err(#BadState);
    let minimum = switch (l.top) { case (?(_, n)) n + n / 20; case null l.terms.opening };
    if (a.amount < minimum) return #Err(#TooLow { minimum });
    let w = wallet({ owner = caller; subaccount = a.from_subaccount });
    if (w.free < a.amount) return #Err(#InsufficientFunds);
    w.free -= a.amount;
    refund(l);
    l.top := ?(w.account, a.amount);
    if (l.ends < Time.now() + hour / 6) l.ends := Time.now() + hour / 6;
    #Ok(a.amount)
  };
  public func settle(id : Nat) : async Result {
    let ?l = List.get(lots, id) else return #Err(#NotFound);
    if (l.state != #Live or Time.now() < l.ends) return #Err(#BadState);
    let price = switch (l.top) { case (?(_, n)) n; case null 0 };
    if (price < l.terms.reserve) { refund(l); l.state := #Unsold; return #Ok 0 };
    let fee = price * feeBps / 10_000;
    fees += fee;
    wallet({ owner = l.seller; subaccount = null }).free += price - fee;
    l.state := #Sold;
    #Ok price
  };
  public shared ({ caller }) func relist(id : Nat, terms : Terms) : async Result {
    let ?l = List.get(lots, id) else return #Err(#NotFound);
    if (caller != l.seller) return #Err(#Unauthorized);
    if (l.state != #Unsold) return #Err(#BadState);
    if (not valid(terms)) return #Err(#BadArgument);
    l.terms := terms;
    l.top := null; // fixed
    start(l);
    #Ok id
  };
  public shared ({ caller }) func pull_lot(id : Nat) : async Result {
    let ?l = List.get(lots, id) else return #Err(#NotFound);
    if (caller != l.seller and caller != house) return #Err(#Unauthorized);
    if (l.state == #Sold or l.state == #Withdrawn) return #Err(#BadState);
    if (l.state == #Live) refund(l);
    l.state := #Withdrawn;
    #Ok id
  };
  public shared ({ caller }) func set_fee(bps : Nat) : async Result {
    if (caller != house) return #Err(#Unauthorized);
    if (bps > 2_500) return #Err(#BadArgument);
    feeBps := bps;
    #Ok bps
  };
  public query func balance_of(a : Account) : async Nat { wallet(a).free };
  public query func get_lot(id : Nat) : async ?{ title : Text; state : State; ends : Int } { do ? { let l = List.get(lots, id)!; { title = l.title; state = l.state; ends = l.ends } } };

  public query func invariant_solvent() : async Bool {
    var owed = fees;
    for (w in List.values(wallets)) owed += w.free;
    for (l in List.values(lots)) switch (l.state, l.top) { case (#Live, ?(_, n)) owed += n; case _ {} };
    owed == held
  };
}
