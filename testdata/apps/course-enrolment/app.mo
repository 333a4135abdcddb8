// Bug: promotion from a waitlist relies on the timetable check made on joining it, so a student gets clashing courses.
// Enrolment in tutorials with limited seats and one weekly meeting.
import Array "mo:core/Array";
import List "mo:core/List";
import Principal "mo:core/Principal";

persistent actor class Enrolment(registrar : Principal) {
  type Slot = { day : { #Mon; #Tue; #Wed; #Thu; #Fri }; hour : Nat8 };
  type Course = { code : Text; credits : Nat; slot : Slot; var seats : Nat; var roster : [Principal]; var waiting : [Principal] };
  type Student = { id : Principal; name : Text; var hold : Bool; var credits : Nat };
  type Result = { #Ok; #Err : Text };
  let courses = List.empty<Course>();
  let students = List.empty<Student>();

  func course(code : Text) : ?Course = List.find<Course>(courses, func c = c.code == code);
  func student(p : Principal) : ?Student = List.find<Student>(students, func s = s.id == p);
  func has(a : [Principal], p : Principal) : Bool = Array.any<Principal>(a, func q = q == p);
  func without(a : [Principal], p : Principal) : [Principal] = Array.filter<Principal>(a, func q = q != p);
  func clashes(p : Principal, c : Course) : Bool = List.any<Course>(courses, func d = d.code != c.code and d.slot == c.slot and has(d.roster, p));
  func active(p : Principal) : Bool = switch (student(p)) { case (?s) not s.hold; case null false };
  func promote(c : Course) {
    label next for (p in c.waiting.values()) {
      if (c.roster.size() >= c.seats) return;
      c.waiting := without(c.waiting, p);
      if (not active(p)) continue next;
      if (clashes(p, c)) continue next; // fixed
      c.roster := Array.concat(c.roster, [p])
    }
  };
  func admit(p : Principal, code : Text, wait : Bool) : Result {
    if (not active(p)) return #Err "not an active student";
    let ?c = course(code) else return #Err "unknown course";
    if (has(c.roster, p) or has(c.waiting, p)) return #Err "already listed";
    if (clashes(p, c)) return #Err "timetable clash";
    if (wait) {
      if (c.roster.size() < c.seats) return #Err "seats are available";
      c.waiting := Array.concat(c.waiting, [p])
    } else {
      if (c.roster.size() >= c.seats) return #Err "course is full";
      c.roster := Array.concat(c.roster, [p])
    };
    #Ok
  };

  public shared ({ caller }) func register(name : Text) : async Result {
    if (Principal.isAnonymous(caller) or name == "" or name.size() > 80) return #Err "invalid student";
    let null = student(caller) else return #Err "already registered";
    List.add<Student>(students, { id = caller; name; var hold = false; var credits = 0 });
    #Ok
  };
  public shared ({ caller }) func add_course(a : { code : Text; credits : Nat; seats : Nat; slot : Slot }) : async Result {
    if (caller != registrar) return #Err "registrar only";
    if (a.code.size() < 3 or a.code.size() > 12) return #Err "invalid code";
    if (a.credits == 0 or a.credits > 30 or a.seats == 0 or a.seats > 300) return #Err "invalid credits or seats";
    if (a.slot.hour < 8 or a.slot.hour > 18) return #Err "outside teaching hours";
    let null = course(a.code) else return #Err "code is taken";
    List.add<Course>(courses, { code = a.code; credits = a.credits; slot = a.slot; var seats = a.seats; var roster = []; var waiting = [] });
    #Ok
  };
  public shared ({ caller }) func enrol(code : Text) : async Result { admit(caller, code, false) };
  public shared ({ caller }) func join_waitlist(code : Text) : async Result { admit(caller, code, true) };
  public shared ({ caller }) func drop(code : Text) : async Result {
    let ?c = course(code) else return #Err "unknown course";
    if (not has(c.roster, caller) and not has(c.waiting, caller)) return #Err "not listed";
    c.roster := without(c.roster, caller);
    c.waiting := without(c.waiting, caller);
    promote(c);
    #Ok
  };
  public shared ({ caller }) func resize(code : Text, seats : Nat) : async Result {
    if (caller != registrar) return #Err "registrar only";
    let ?c = course(code) else return #Err "unknown course";
    if (seats == 0 or seats > 300 or seats < c.roster.size()) return #Err "invalid seats";
    c.seats := seats;
    promote(c);
    #Ok
  };
  public shared ({ caller }) func set_hold(p : Principal, hold : Bool) : async Result {
    if (caller != registrar) return #Err "registrar only";
    let ?s = student(p) else return #Err "unknown student";
    s.hold := hold;
    #Ok
  };
  public shared ({ caller }) func end_term(code : Text, passed : [Principal]) : async Result {
    if (caller != registrar) return #Err "registrar only";
    let ?c = course(code) else return #Err "unknown course";
    for (p in passed.values()) if (not has(c.roster, p)) return #Err "not enrolled";
    for (s in List.values(students)) if (has(passed, s.id)) s.credits += c.credits;
    c.roster := [];
    c.waiting := [];
    #Ok
  };
  public query func catalogue() : async [(Text, Slot, Nat)] { Array.map<Course, (Text, Slot, Nat)>(List.toArray(courses), func c = (c.code, c.slot, c.seats)) };
  public query func roster(code : Text) : async ?[Principal] { do ? { course(code)!.roster } };
  public query func credits_of(p : Principal) : async ?Nat { do ? { student(p)!.credits } };

  public query func invariant_capacity() : async Bool { List.all<Course>(courses, func c = c.roster.size() <= c.seats) };
  public query func invariant_no_clashes() : async Bool { List.all<Course>(courses, func c = Array.all<Principal>(c.roster, func p = not clashes(p, c))) };
}
