package billing

import (
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
)

// Service holds all billing state. It is not safe for concurrent use.
type Service struct {
	bug int

	plans       map[uuid.UUID]*Plan
	customers   map[uuid.UUID]*Customer
	coupons     map[uuid.UUID]*Coupon
	subs        map[uuid.UUID]*Subscription
	invoices    map[uuid.UUID]*Invoice
	payments    map[uuid.UUID]*payment
	refunds     []refund
	redemptions map[redemption]bool
	history     map[uuid.UUID][]*Invoice // by customer, oldest first
}

// New returns an empty service. It has the bug of TestBug1 or TestBug2 if bug is 1 or 2, and otherwise none.
func New(bug int) *Service {
	return &Service{
		bug:         bug,
		plans:       map[uuid.UUID]*Plan{},
		customers:   map[uuid.UUID]*Customer{},
		coupons:     map[uuid.UUID]*Coupon{},
		subs:        map[uuid.UUID]*Subscription{},
		invoices:    map[uuid.UUID]*Invoice{},
		payments:    map[uuid.UUID]*payment{},
		redemptions: map[redemption]bool{},
		history:     map[uuid.UUID][]*Invoice{},
	}
}

// CreatePlan adds a plan to the catalogue.
func (s *Service) CreatePlan(req CreatePlanRequest) (Plan, error) {
	if err := checkNameAndCurrency(req.Name, req.Currency); err != nil {
		return Plan{}, err
	}
	if req.SeatPrice <= 0 || req.SeatPrice > maxPrice {
		return Plan{}, fmt.Errorf("%w: seat price %d", ErrInvalid, req.SeatPrice)
	}
	limit := maxSeats
	if req.SeatLimit != nil {
		limit = *req.SeatLimit
	}
	if limit < 1 || limit > maxSeats {
		return Plan{}, fmt.Errorf("%w: seat limit %d", ErrInvalid, limit)
	}
	p := &Plan{ID: uuid.New(), Name: req.Name, Currency: req.Currency, SeatPrice: req.SeatPrice, SeatLimit: limit}
	s.plans[p.ID] = p
	return *p, nil
}

// CreateCustomer opens an account.
func (s *Service) CreateCustomer(req CreateCustomerRequest) (Customer, error) {
	if err := checkNameAndCurrency(req.Name, req.Currency); err != nil {
		return Customer{}, err
	}
	c := &Customer{ID: uuid.New(), Name: req.Name, Currency: req.Currency}
	s.customers[c.ID] = c
	return *c, nil
}

// CreateCoupon defines a discount.
func (s *Service) CreateCoupon(req CreateCouponRequest) (Coupon, error) {
	var limit int64
	switch req.Kind {
	case PercentOff:
		limit = 100
	case AmountOff:
		limit = maxPrice
	default:
		return Coupon{}, fmt.Errorf("%w: coupon kind %q", ErrInvalid, req.Kind)
	}
	if req.Value < 1 || req.Value > limit {
		return Coupon{}, fmt.Errorf("%w: coupon value %d", ErrInvalid, req.Value)
	}
	if req.Cycles < 1 || req.Cycles > maxCycles {
		return Coupon{}, fmt.Errorf("%w: cycles %d", ErrInvalid, req.Cycles)
	}
	c := &Coupon{ID: uuid.New(), Kind: req.Kind, Value: req.Value, Cycles: req.Cycles}
	if req.MaxRedemptions != nil {
		if *req.MaxRedemptions < 1 {
			return Coupon{}, fmt.Errorf("%w: max redemptions must be positive", ErrInvalid)
		}
		c.MaxRedemptions = *req.MaxRedemptions
	}
	s.coupons[c.ID] = c
	return *c, nil
}

// Subscribe starts a subscription and invoices its first period.
func (s *Service) Subscribe(req *SubscribeRequest) (SubscriptionResponse, error) {
	if req == nil {
		return SubscriptionResponse{}, fmt.Errorf("%w: empty request", ErrInvalid)
	}
	cust, ok := s.customers[req.CustomerID]
	if !ok {
		return SubscriptionResponse{}, fmt.Errorf("customer: %w", ErrNotFound)
	}
	if err := s.checkPlan(cust, req.PlanID, req.Seats); err != nil {
		return SubscriptionResponse{}, err
	}
	sub := &Subscription{
		ID:         uuid.New(),
		CustomerID: cust.ID,
		PlanID:     req.PlanID,
		Status:     SubscriptionActive,
		Seats:      req.Seats,
	}
	if req.CouponID != nil {
		if err := s.redeem(sub, *req.CouponID); err != nil {
			return SubscriptionResponse{}, err
		}
	}
	s.subs[sub.ID] = sub
	return respond(sub, s.startPeriod(sub)), nil
}

// ChangeSeats sets the seat count. Growth is invoiced at once; a reduction
// lowers the price from the next period.
func (s *Service) ChangeSeats(req ChangeSeatsRequest) (SubscriptionResponse, error) {
	sub, err := s.liveSubscription(req.SubscriptionID)
	if err != nil {
		return SubscriptionResponse{}, err
	}
	return s.amend(sub, sub.PlanID, req.Seats)
}

// ChangePlan switches plan, and is invoiced like a change of seats.
func (s *Service) ChangePlan(req ChangePlanRequest) (SubscriptionResponse, error) {
	sub, err := s.liveSubscription(req.SubscriptionID)
	if err != nil {
		return SubscriptionResponse{}, err
	}
	return s.amend(sub, req.PlanID, sub.Seats)
}

// ApplyCoupon redeems a coupon for future periods. What is left of an earlier
// coupon is forfeited.
func (s *Service) ApplyCoupon(req ApplyCouponRequest) error {
	sub, err := s.liveSubscription(req.SubscriptionID)
	if err != nil {
		return err
	}
	return s.redeem(sub, req.CouponID)
}

// Renew closes the current period and, unless the subscription is ending,
// invoices the next.
func (s *Service) Renew(req SubscriptionRequest) (SubscriptionResponse, error) {
	sub, err := s.liveSubscription(req.SubscriptionID)
	if err != nil {
		return SubscriptionResponse{}, err
	}
	if sub.Status == SubscriptionEnding {
		sub.Status = SubscriptionCanceled
		return respond(sub, nil), nil
	}
	for _, inv := range s.history[sub.CustomerID] {
		if inv.SubscriptionID == sub.ID && inv.Status == InvoiceOpen && inv.Period < sub.Period {
			return SubscriptionResponse{}, fmt.Errorf("%w: period %d is overdue", ErrConflict, inv.Period)
		}
	}
	return respond(sub, s.startPeriod(sub)), nil
}

// Cancel ends a subscription. Open invoices remain payable.
func (s *Service) Cancel(req CancelRequest) error {
	sub, err := s.liveSubscription(req.SubscriptionID)
	if err != nil {
		return err
	}
	sub.Status = SubscriptionCanceled
	if req.AtPeriodEnd {
		sub.Status = SubscriptionEnding
	}
	return nil
}

// Pay records a full or partial payment of an open invoice.
func (s *Service) Pay(req *PayRequest) (PayResponse, error) {
	if req == nil {
		return PayResponse{}, fmt.Errorf("%w: empty request", ErrInvalid)
	}
	inv, err := s.openInvoice(req.InvoiceID)
	if err != nil {
		return PayResponse{}, err
	}
	amount := inv.due()
	if req.Amount != nil {
		amount = *req.Amount
	}
	if amount <= 0 || amount > inv.due() {
		return PayResponse{}, fmt.Errorf("%w: amount %d with %d due", ErrInvalid, amount, inv.due())
	}
	p := &payment{id: uuid.New(), invoiceID: inv.ID, amount: amount}
	s.payments[p.id] = p
	inv.Paid += amount
	if inv.due() == 0 {
		inv.Status = InvoicePaid
	}
	return PayResponse{PaymentID: p.id, Amount: amount, StillDue: inv.due()}, nil
}

// Refund returns money from a payment. It does not change what is due.
func (s *Service) Refund(req RefundRequest) (RefundResponse, error) {
	p, ok := s.payments[req.PaymentID]
	if !ok {
		return RefundResponse{}, fmt.Errorf("payment: %w", ErrNotFound)
	}
	if req.Target != RefundToSource && req.Target != RefundToCredit {
		return RefundResponse{}, fmt.Errorf("%w: refund target %d", ErrInvalid, req.Target)
	}
	if req.Amount <= 0 || req.Amount > p.amount {
		return RefundResponse{}, fmt.Errorf("%w: amount %d", ErrInvalid, req.Amount)
	}
	inv := s.invoices[p.invoiceID]
	left := p.amount - p.refunded
	if s.bug == 1 {
		left = inv.Paid - inv.Refunded
	}
	if req.Amount > left {
		return RefundResponse{}, fmt.Errorf("%w: only %d is refundable", ErrConflict, left)
	}
	p.refunded += req.Amount
	inv.Refunded += req.Amount
	if req.Target == RefundToCredit {
		s.customers[inv.CustomerID].Credit += req.Amount
	}
	r := refund{id: uuid.New(), paymentID: p.id, amount: req.Amount, target: req.Target}
	s.refunds = append(s.refunds, r)
	return RefundResponse{RefundID: r.id}, nil
}

// VoidInvoice waives an open invoice on which no money is held, and gives back
// the credit and the coupon cycle that it used.
func (s *Service) VoidInvoice(req InvoiceRequest) error {
	inv, err := s.openInvoice(req.InvoiceID)
	if err != nil {
		return err
	}
	if inv.Paid > inv.Refunded {
		return fmt.Errorf("%w: refund the payments first", ErrConflict)
	}
	inv.Status = InvoiceVoid
	s.customers[inv.CustomerID].Credit += inv.CreditApplied
	sub := s.subs[inv.SubscriptionID]
	if inv.CouponID != uuid.Nil && (s.bug == 2 || inv.CouponID == sub.CouponID) {
		sub.CyclesLeft++
	}
	return nil
}

// GetSubscription returns one subscription.
//
//lockstep:query
func (s *Service) GetSubscription(req SubscriptionRequest) (Subscription, error) {
	sub, ok := s.subs[req.SubscriptionID]
	if !ok {
		return Subscription{}, fmt.Errorf("subscription: %w", ErrNotFound)
	}
	return *sub, nil
}

// ListInvoices returns a customer's invoices, oldest first.
//
//lockstep:query
func (s *Service) ListInvoices(req CustomerRequest) ([]Invoice, error) {
	if _, ok := s.customers[req.CustomerID]; !ok {
		return nil, fmt.Errorf("customer: %w", ErrNotFound)
	}
	var out []Invoice
	for _, inv := range s.history[req.CustomerID] {
		out = append(out, *inv)
	}
	return out, nil
}

// GetBalance returns a customer's credit and debt.
//
//lockstep:query
func (s *Service) GetBalance(req CustomerRequest) (Balance, error) {
	c, ok := s.customers[req.CustomerID]
	if !ok {
		return Balance{}, fmt.Errorf("customer: %w", ErrNotFound)
	}
	b := Balance{Credit: c.Credit}
	for _, inv := range s.history[c.ID] {
		if inv.Status == InvoiceOpen {
			b.Outstanding += inv.due()
		}
	}
	return b, nil
}

func checkNameAndCurrency(name string, c Currency) error {
	if strings.TrimSpace(name) == "" || len(name) > maxNameLen {
		return fmt.Errorf("%w: name must have 1 to %d bytes", ErrInvalid, maxNameLen)
	}
	if !c.valid() {
		return fmt.Errorf("%w: currency %q", ErrInvalid, c)
	}
	return nil
}

func (s *Service) checkPlan(c *Customer, planID uuid.UUID, seats int) error {
	p, ok := s.plans[planID]
	switch {
	case !ok:
		return fmt.Errorf("plan: %w", ErrNotFound)
	case p.Currency != c.Currency:
		return fmt.Errorf("%w: plan is priced in %s", ErrConflict, p.Currency)
	case seats < 1 || seats > p.SeatLimit:
		return fmt.Errorf("%w: plan allows 1 to %d seats", ErrInvalid, p.SeatLimit)
	}
	return nil
}

func (s *Service) liveSubscription(id uuid.UUID) (*Subscription, error) {
	sub, ok := s.subs[id]
	if !ok {
		return nil, fmt.Errorf("subscription: %w", ErrNotFound)
	}
	if sub.Status == SubscriptionCanceled {
		return nil, fmt.Errorf("%w: subscription is canceled", ErrConflict)
	}
	return sub, nil
}

func (s *Service) openInvoice(id uuid.UUID) (*Invoice, error) {
	inv, ok := s.invoices[id]
	if !ok {
		return nil, fmt.Errorf("invoice: %w", ErrNotFound)
	}
	if inv.Status != InvoiceOpen {
		return nil, fmt.Errorf("%w: invoice is %s", ErrConflict, inv.Status)
	}
	return inv, nil
}

func (s *Service) redeem(sub *Subscription, couponID uuid.UUID) error {
	c, ok := s.coupons[couponID]
	key := redemption{sub.CustomerID, couponID}
	switch {
	case !ok:
		return fmt.Errorf("coupon: %w", ErrNotFound)
	case s.redemptions[key]:
		return fmt.Errorf("%w: customer has used this coupon", ErrConflict)
	case c.MaxRedemptions > 0 && c.Redeemed >= c.MaxRedemptions:
		return fmt.Errorf("%w: coupon is used up", ErrConflict)
	}
	s.redemptions[key] = true
	c.Redeemed++
	sub.CouponID, sub.CyclesLeft = c.ID, c.Cycles
	return nil
}

func (s *Service) listPrice(sub *Subscription) int64 {
	return s.plans[sub.PlanID].SeatPrice * int64(sub.Seats)
}

func (s *Service) amend(sub *Subscription, planID uuid.UUID, seats int) (SubscriptionResponse, error) {
	if err := s.checkPlan(s.customers[sub.CustomerID], planID, seats); err != nil {
		return SubscriptionResponse{}, err
	}
	sub.PlanID, sub.Seats = planID, seats
	extra := s.listPrice(sub) - sub.Covered
	if extra <= 0 {
		return respond(sub, nil), nil
	}
	sub.Covered += extra
	return respond(sub, s.issue(sub, extra, nil)), nil
}

func (s *Service) startPeriod(sub *Subscription) *Invoice {
	sub.Period++
	sub.Covered = s.listPrice(sub)
	var coupon *Coupon
	if sub.CyclesLeft > 0 {
		coupon = s.coupons[sub.CouponID]
		sub.CyclesLeft--
	}
	return s.issue(sub, sub.Covered, coupon)
}

func (s *Service) issue(sub *Subscription, subtotal int64, coupon *Coupon) *Invoice {
	cust := s.customers[sub.CustomerID]
	inv := &Invoice{
		ID:             uuid.New(),
		SubscriptionID: sub.ID,
		CustomerID:     cust.ID,
		Status:         InvoiceOpen,
		Period:         sub.Period,
		Subtotal:       subtotal,
		IssuedAt:       time.Now(),
	}
	if coupon != nil {
		inv.CouponID = coupon.ID
		inv.Discount = min(coupon.Value, subtotal)
		if coupon.Kind == PercentOff {
			inv.Discount = subtotal * coupon.Value / 100
		}
	}
	inv.CreditApplied = min(cust.Credit, inv.due())
	cust.Credit -= inv.CreditApplied
	if inv.due() == 0 {
		inv.Status = InvoicePaid
	}
	s.invoices[inv.ID] = inv
	s.history[cust.ID] = append(s.history[cust.ID], inv)
	return inv
}

func respond(sub *Subscription, inv *Invoice) SubscriptionResponse {
	resp := SubscriptionResponse{Subscription: *sub}
	if inv != nil {
		snapshot := *inv
		resp.Invoice = &snapshot
	}
	return resp
}
