import List "mo:core/List";
import Map "mo:core/Map";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

// A crafting game. Players mine ore of 8 decimals and forge it into items, which they equip, fuse, give away or salvage.
// Bug: fusing accepts a list that names one item twice, and counts its ore twice.
persistent actor class Game(master : Principal) {
  type Kind = { #Pickaxe; #Sword; #Shield };
  type Mine = { #Quarry; #Cave; #Abyss };
  type Player = { name : Text; var trip : ?{ mine : Mine; back : Int }; var equipped : ?Nat; var experience : Nat };
  type Item = { kind : Kind; var holder : Principal; var ore : Nat; var level : Nat; var destroyed : Bool };
  type Outcome = { #ok : Nat; #err : { #Denied; #NoPlayer; #Joined; #Paused; #Away; #AtHome; #TooEarly; #TooWeak; #NoOre; #Unknown; #NotYours; #Equipped; #Invalid : Text } };

  transient let unit = 100_000_000;
  transient let hour = 3_600_000_000_000;
  let players = Map.empty<Principal, Player>();
  let ore = Map.empty<Principal, Nat>();
  let items = List.empty<Item>();
  var mined = 0;
  var burned = 0;
  var paused = false;

  func get(m : Map.Map<Principal, Nat>, p : Principal) : Nat = switch (Map.get(m, Principal.compare, p)) { case (?n) n; case null 0 };
  func add(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) = Map.add(m, Principal.compare, p, get(m, p) + n);
  func take(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) : Bool { if (get(m, p) < n) return false; Map.add(m, Principal.compare, p, (get(m, p) - n) : Nat); true };
  func player(p : Principal) : ?Player = Map.get(players, Principal.compare, p);
  func owned(who : Principal, id : Nat) : ?Item = switch (List.get(items, id)) { case (?i) if (i.holder == who and not i.destroyed) ?i else null; case null null };
  func cost(k : Kind) : Nat = switch k { case (#Pickaxe) 10 * unit; case (#Sword) 15 * unit; case (#Shield) 12 * unit };
  func terms(m : Mine) : { hours : Nat; reward : Nat; experience : Nat } = switch m {
    case (#Quarry) ({ hours = 1; reward = 30 * unit; experience = 0 });
    case (#Cave) ({ hours = 8; reward = 100 * unit; experience = 2 });
    case (#Abyss) ({ hours = 24; reward = 400 * unit; experience = 10 });
  };

  public shared ({ caller }) func join(name : Text) : async Outcome {
    if (Principal.isAnonymous(caller)) return #err(#Denied);
    if (Map.containsKey(players, Principal.compare, caller)) return #err(#Joined);
    if (name.size() < 3 or name.size() > 24) return #err(#Invalid "name");
    Map.add<Principal, Player>(players, Principal.compare, caller, { name; var trip = null; var equipped = null; var experience = 0 });
    #ok(Map.size(players))
  };
  public shared ({ caller }) func setPaused(value : Bool) : async Outcome {
    if (caller != master) return #err(#Denied);
    paused := value;
    #ok 0
  };
  public shared ({ caller }) func depart(mine : Mine) : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    if (paused) return #err(#Paused);
    if (p.trip != null) return #err(#Away);
    if (p.experience < terms(mine).experience) return #err(#TooWeak);
    p.trip := ?{ mine; back = Time.now() + terms(mine).hours * hour };
    #ok(terms(mine).hours)
  };
  public shared ({ caller }) func abandon() : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    if (p.trip == null) return #err(#AtHome);
    p.trip := null;
    #ok 0
  };
  public shared ({ caller }) func collect() : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    let ?trip = p.trip else return #err(#AtHome);
    if (Time.now() < trip.back) return #err(#TooEarly);
    let bonus = switch (p.equipped) { case (?id) { let i = List.at(items, id); if (i.kind == #Pickaxe) 10 * i.level else 0 }; case null 0 };
    let reward = terms(trip.mine).reward * (100 + bonus) / 100;
    p.trip := null;
    p.experience += 1;
    mined += reward;
    add(ore, caller, reward);
    #ok reward
  };
  public shared ({ caller }) func forge(kind : Kind) : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    if (p.trip != null) return #err(#Away);
    if (not take(ore, caller, cost(kind))) return #err(#NoOre);
    List.add<Item>(items, { kind; var holder = caller; var ore = cost(kind); var level = 1; var destroyed = false });
    #ok(List.size(items) - 1)
  };
  public shared ({ caller }) func equip(choice : ?Nat) : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    if (p.trip != null) return #err(#Away);
    switch choice { case (?id) { let ?_ = owned(caller, id) else return #err(#NotYours) }; case null {} };
    p.equipped := choice;
    #ok 0
  };
  public shared ({ caller }) func fuse(a : { target : Nat; materials : [Nat] }) : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    if (p.trip != null) return #err(#Away);
    let ?target = owned(caller, a.target) else return #err(#NotYours);
    if (a.materials.size() == 0 or a.materials.size() > 4) return #err(#Invalid "one to four materials");
    let accepted = List.empty<Nat>();
    var gainedOre = 0;
    var level = target.level;
    for (id in a.materials.values()) {
      let ?m = owned(caller, id) else return #err(#NotYours);
      if (id == a.target) return #err(#Invalid "the target is no material");
      if (List.any<Nat>(accepted, func other = other == id)) return #err(#Invalid "repeated material"); // fixed
      if (p.equipped == ?id) return #err(#Equipped);
      if (m.kind != target.kind) return #err(#Invalid "kinds differ");
      List.add(accepted, id);
      gainedOre += m.ore;
      level += m.level;
    };
    if (level > 20) return #err(#Invalid "level");
    for (id in List.values(accepted)) List.at(items, id).destroyed := true;
    target.ore += gainedOre;
    target.level := level;
    #ok level
  };
  public shared ({ caller }) func salvage(id : Nat) : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    let ?i = owned(caller, id) else return #err(#NotYours);
    if (p.equipped == ?id) return #err(#Equipped);
    let recovered = i.ore * 3 / 4;
    i.destroyed := true;
    burned += i.ore - recovered;
    add(ore, caller, recovered);
    #ok recovered
  };
  public shared ({ caller }) func giveItem(a : { item : Nat; to : Principal }) : async Outcome {
    let ?p = player(caller) else return #err(#NoPlayer);
    let ?_ = player(a.to) else return #err(#Unknown);
    let ?i = owned(caller, a.item) else return #err(#NotYours);
    if (p.equipped == ?a.item) return #err(#Equipped);
    i.holder := a.to;
    #ok(a.item)
  };
  public shared ({ caller }) func giveOre(a : { to : Principal; amount : Nat }) : async Outcome {
    let ?_ = player(a.to) else return #err(#Unknown);
    if (a.amount == 0 or not take(ore, caller, a.amount)) return #err(#NoOre);
    add(ore, a.to, a.amount);
    #ok(get(ore, caller))
  };
  public query func profile(who : Principal) : async ?{ name : Text; ore : Nat; experience : Nat; equipped : ?Nat; away : Bool } {
    let ?p = player(who) else return null;
    ?{ name = p.name; ore = get(ore, who); experience = p.experience; equipped = p.equipped; away = p.trip != null }
  };
  public query func item(id : Nat) : async ?{ kind : Kind; holder : Principal; level : Nat } {
    let ?i = List.get(items, id) else return null;
    if (i.destroyed) null else ?{ kind = i.kind; holder = i.holder; level = i.level }
  };
  public query func totals() : async { mined : Nat; burned : Nat; paused : Bool } { { mined; burned; paused } };

  public query func invariant_all_ore_was_mined() : async Bool {
    var total = burned;
    for (n in Map.values(ore)) total += n;
    for (i in List.values(items)) if (not i.destroyed) total += i.ore;
    total == mined
  };
}
