import Int "mo:core/Int";
import List "mo:core/List";
import Map "mo:core/Map";
import Nat "mo:core/Nat";
import Principal "mo:core/Principal";
import Time "mo:core/Time";

// A payroll in dollars with 8 decimals. Monthly salaries accrue continuously, except during unpaid leave.
// Bug: a change of salary settles the old salary without regard to leave, so the leave is paid.
persistent actor class Payroll(employer : Principal) {
  type State = { #Offered; #Working; #LeaveRequested; #OnLeave; #Ended };
  type Shift = { from : Int; var to : ?Int };
  type Contract = { employee : Principal; title : Text; expires : Int; shifts : List.List<Shift>; var salary : Nat; var topSalary : Nat; var state : State; var settledAt : Int; var wages : Nat; var bonuses : Nat; var paid : Nat };
  type Outcome = { #ok : Nat; #err : { #Denied; #Unknown; #WrongState; #Expired; #Employed; #NoFunds; #NothingDue; #Invalid : Text } };

  transient let unit = 100_000_000;
  transient let day = 86_400_000_000_000;
  transient let month = 30 * day;
  let contracts = List.empty<Contract>();
  let wallets = Map.empty<Principal, Nat>();
  var treasury = 0;
  var withheld = 0;
  var taxPercent = 20;

  func get(m : Map.Map<Principal, Nat>, p : Principal) : Nat = switch (Map.get(m, Principal.compare, p)) { case (?n) n; case null 0 };
  func add(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) = Map.add(m, Principal.compare, p, get(m, p) + n);
  func take(m : Map.Map<Principal, Nat>, p : Principal, n : Nat) : Bool { if (get(m, p) < n) return false; Map.add(m, Principal.compare, p, (get(m, p) - n) : Nat); true };
  func atWork(c : Contract) : Bool = c.state == #Working or c.state == #LeaveRequested;
  func validSalary(n : Nat) : Bool = n >= 10 * unit and n <= 100_000 * unit;
  func sinceSettled(c : Contract) : Nat = c.salary * Int.abs(Time.now() - c.settledAt) / month;
  func accrued(c : Contract) : Nat = if (atWork(c)) sinceSettled(c) else 0;
  func settle(c : Contract) { c.wages += accrued(c); c.settledAt := Time.now() };
  func due(c : Contract) : Nat = c.wages + accrued(c) + c.bonuses - c.paid;
  func clockIn(c : Contract) { settle(c); c.state := #Working; List.add<Shift>(c.shifts, { from = Time.now(); var to = null }) };
  func clockOut(c : Contract, next : State) {
    settle(c);
    if (atWork(c)) switch (List.last(c.shifts)) { case (?s) s.to := ?Time.now(); case null {} };
    c.state := next
  };
  func worked(c : Contract) : Nat {
    var total = 0;
    for (s in List.values(c.shifts)) total += Int.abs((switch (s.to) { case (?t) t; case null Time.now() }) - s.from);
    total
  };

  public shared ({ caller }) func fund(amount : Nat) : async Outcome {
    if (caller != employer) return #err(#Denied);
    if (amount == 0 or amount > 10_000_000 * unit) return #err(#Invalid "amount");
    treasury += amount;
    #ok treasury
  };
  public shared ({ caller }) func setTax(percent : Nat) : async Outcome {
    if (caller != employer) return #err(#Denied);
    if (percent > 50) return #err(#Invalid "percent");
    taxPercent := percent;
    #ok percent
  };
  public shared ({ caller }) func offer(a : { employee : Principal; title : Text; salary : Nat }) : async Outcome {
    if (caller != employer) return #err(#Denied);
    if (Principal.isAnonymous(a.employee) or a.employee == employer) return #err(#Invalid "employee");
    if (a.title.size() < 2 or a.title.size() > 60) return #err(#Invalid "title");
    if (not validSalary(a.salary)) return #err(#Invalid "salary");
    if (List.any<Contract>(contracts, func c = c.employee == a.employee and c.state != #Ended)) return #err(#Employed);
    List.add<Contract>(contracts, { employee = a.employee; title = a.title; expires = Time.now() + 14 * day; shifts = List.empty<Shift>(); var salary = a.salary; var topSalary = a.salary; var state = #Offered; var settledAt = Time.now(); var wages = 0; var bonuses = 0; var paid = 0 });
    #ok(List.size(contracts) - 1)
  };
  public shared ({ caller }) func accept(id : Nat) : async Outcome {
    let ?c = List.get(contracts, id) else return #err(#Unknown);
    if (caller != c.employee) return #err(#Denied);
    if (c.state != #Offered) return #err(#WrongState);
    if (Time.now() >= c.expires) return #err(#Expired);
    clockIn(c);
    #ok id
  };
  public shared ({ caller }) func requestLeave(id : Nat) : async Outcome {
    let ?c = List.get(contracts, id) else return #err(#Unknown);
    if (caller != c.employee) return #err(#Denied);
    if (c.state != #Working) return #err(#WrongState);
    c.state := #LeaveRequested;
    #ok id
  };
  public shared ({ caller }) func decideLeave(a : { contract : Nat; decision : { #Grant; #Refuse } }) : async Outcome {
    if (caller != employer) return #err(#Denied);
    let ?c = List.get(contracts, a.contract) else return #err(#Unknown);
    if (c.state != #LeaveRequested) return #err(#WrongState);
    switch (a.decision) { case (#Grant) clockOut(c, #OnLeave); case (#Refuse) c.state := #Working };
    #ok(a.contract)
  };
  public shared ({ caller }) func resume(id : Nat) : async Outcome {
    let ?c = List.get(contracts, id) else return #err(#Unknown);
    if (caller != c.employee) return #err(#Denied);
    if (c.state != #OnLeave) return #err(#WrongState);
    clockIn(c);
    #ok id
  };
  public shared ({ caller }) func setSalary(a : { contract : Nat; salary : Nat }) : async Outcome {
    if (caller != employer) return #err(#Denied);
    let ?c = List.get(contracts, a.contract) else return #err(#Unknown);
    if (c.state == #Offered or c.state == #Ended) return #err(#WrongState);
    if (not validSalary(a.salary) or a.salary == c.salary) return #err(#Invalid "salary");
    c.wages += sinceSettled(c); c.settledAt := Time.now(); // buggy
    settle(c); // fixed
    c.salary := a.salary;
    c.topSalary := Nat.max(c.topSalary, a.salary);
    #ok(a.salary)
  };
  public shared ({ caller }) func grantBonus(a : { contract : Nat; amount : Nat }) : async Outcome {
    if (caller != employer) return #err(#Denied);
    let ?c = List.get(contracts, a.contract) else return #err(#Unknown);
    if (not atWork(c)) return #err(#WrongState);
    if (a.amount == 0 or a.amount > 3 * c.salary) return #err(#Invalid "amount");
    c.bonuses += a.amount;
    #ok(c.bonuses)
  };
  public shared ({ caller }) func terminate(id : Nat) : async Outcome {
    let ?c = List.get(contracts, id) else return #err(#Unknown);
    if (caller != employer and caller != c.employee) return #err(#Denied);
    if (c.state == #Ended) return #err(#WrongState);
    clockOut(c, #Ended);
    #ok(due(c))
  };
  public shared ({ caller }) func collect(id : Nat) : async Outcome {
    let ?c = List.get(contracts, id) else return #err(#Unknown);
    if (caller != c.employee) return #err(#Denied);
    if (due(c) == 0) return #err(#NothingDue);
    if (treasury == 0) return #err(#NoFunds);
    settle(c);
    let gross = Nat.min(due(c), treasury);
    let tax = gross * taxPercent / 100;
    treasury -= gross;
    c.paid += gross;
    withheld += tax;
    add(wallets, caller, gross - tax);
    #ok gross
  };
  public shared ({ caller }) func withdraw(amount : Nat) : async Outcome {
    if (amount == 0 or not take(wallets, caller, amount)) return #err(#NoFunds);
    #ok(get(wallets, caller))
  };
  public query func balanceOf(p : Principal) : async Nat { get(wallets, p) };
  public query func totals() : async { treasury : Nat; withheld : Nat; taxPercent : Nat } { { treasury; withheld; taxPercent } };
  public query func contract(id : Nat) : async ?{ employee : Principal; title : Text; salary : Nat; state : State; due : Nat } {
    let ?c = List.get(contracts, id) else return null;
    ?{ employee = c.employee; title = c.title; salary = c.salary; state = c.state; due = due(c) }
  };

  public query func invariant_wages_match_time_worked() : async Bool { List.all<Contract>(contracts, func c = c.wages <= c.topSalary * worked(c) / month) };
}
