// Bug: superseding a part checks only the replacement's direct components, so a deeper use creates a cycle.
// Bills of materials. Only released parts can be components; updates report success as a Bool.
import Array "mo:core/Array";
import Map "mo:core/Map";
import Principal "mo:core/Principal";
import Set "mo:core/Set";
import Text "mo:core/Text";

persistent actor class Catalogue(chief : Principal) {
  type Line = { part : Text; quantity : Nat16 };
  type Stage = { #draft; #released; #obsolete };
  type Part = { var description : Text; var lines : [Line]; var stage : Stage };
  let parts = Map.empty<Text, Part>();
  let engineers = Set.empty<Principal>();

  func mayEdit(p : Principal) : Bool = p == chief or Set.contains(engineers, Principal.compare, p);
  func find(id : Text) : ?Part = Map.get(parts, Text.compare, id);
  func inStage(id : Text, stage : Stage) : ?Part = do ? { let p = find(id)!; if (p.stage == stage) p else null! };
  func lines(id : Text) : [Line] = switch (find(id)) { case (?p) p.lines; case null [] };
  func uses(id : Text, part : Text) : Bool = Array.any<Line>(lines(id), func l = l.part == part);
  func parents(part : Text) : [Text] = Array.filter<Text>(Array.fromIter(Map.keys(parts)), func id = uses(id, part));
  func contains(root : Text, part : Text) : Bool {
    let seen = Set.empty<Text>();
    func visit(id : Text) : Bool = Set.insert(seen, Text.compare, id) and Array.any<Line>(lines(id), func l = l.part == part or visit(l.part));
    visit(root)
  };
  func create(id : Text, description : Text, lines : [Line]) : Bool {
    if (id == "" or id.size() > 24 or description.size() > 200 or Map.containsKey(parts, Text.compare, id)) return false;
    Map.add<Text, Part>(parts, Text.compare, id, { var description; var lines; var stage = #draft });
    true
  };

  public shared ({ caller }) func setEngineer(p : Principal, enabled : Bool) : async Bool {
    if (caller != chief or Principal.isAnonymous(p)) return false;
    if (enabled) Set.insert(engineers, Principal.compare, p) else Set.delete(engineers, Principal.compare, p)
  };
  public shared ({ caller }) func createPart(id : Text, description : Text) : async Bool { mayEdit(caller) and create(id, description, []) };
  public shared ({ caller }) func copyPart(source : Text, id : Text) : async Bool {
    let ?p = find(source) else return false;
    mayEdit(caller) and create(id, p.description, p.lines)
  };
  public shared ({ caller }) func describe(id : Text, description : Text) : async Bool {
    let ?p = find(id) else return false;
    if (not mayEdit(caller) or description.size() > 200) return false;
    p.description := description;
    true
  };
  public shared ({ caller }) func addComponent(id : Text, line : Line) : async Bool {
    let (?p, ?_) = (inStage(id, #draft), inStage(line.part, #released)) else return false;
    if (not mayEdit(caller) or line.quantity == 0 or uses(id, line.part)) return false;
    p.lines := Array.concat(p.lines, [line]);
    true
  };
  public shared ({ caller }) func removeComponent(id : Text, part : Text) : async Bool {
    let ?p = inStage(id, #draft) else return false;
    if (not mayEdit(caller) or not uses(id, part)) return false;
    p.lines := Array.filter<Line>(p.lines, func l = l.part != part);
    true
  };
  public shared ({ caller }) func release(id : Text) : async Bool {
    let ?p = inStage(id, #draft) else return false;
    if (caller != chief) return false;
    p.stage := #released;
    true
  };
  public shared ({ caller }) func supersede(old : Text, new : Text) : async Bool {
    let (?p, ?_) = (inStage(old, #released), inStage(new, #released)) else return false;
    if (caller != chief or old == new) return false;
    if (uses(new, old)) return false; // buggy
    if (contains(new, old)) return false; // fixed
    for (q in Map.values(parts)) q.lines := Array.map<Line, Line>(q.lines, func l = if (l.part == old) ({ l with part = new }) else l);
    p.stage := #obsolete;
    true
  };
  public shared ({ caller }) func deletePart(id : Text) : async Bool { caller == chief and parents(id).size() == 0 and Map.delete(parts, Text.compare, id) };
  public query func listParts() : async [Text] { Array.fromIter(Map.keys(parts)) };
  public query func components(id : Text) : async [Line] { lines(id) };
  public query func whereUsed(id : Text) : async [Text] { parents(id) };
  public query func stageOf(id : Text) : async ?Stage { do ? { find(id)!.stage } };

  public query func invariant_acyclic() : async Bool { for (id in Map.keys(parts)) if (contains(id, id)) return false; true };
  public query func invariant_components_released() : async Bool {
    for (p in Map.values(parts)) for (l in p.lines.values()) switch (inStage(l.part, #released)) { case null return false; case _ {} };
    true
  };
}
