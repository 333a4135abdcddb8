package billing

import (
	"errors"
	"flag"
	"testing"
)

var bug = flag.Int("bug", 0, "the argument of New")

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func holds(t *testing.T, s *Service) {
	t.Helper()
	if err := errors.Join(s.InvariantLedger(), s.InvariantSubscriptions()); err != nil {
		t.Fatal(err)
	}
}

// TestBug1 has the shortest sequence that fails with -bug 1.
func TestBug1(t *testing.T) {
	s := New(*bug)
	p := must(s.CreatePlan(CreatePlanRequest{Name: "p", Currency: USD, SeatPrice: 10}))
	c := must(s.CreateCustomer(CreateCustomerRequest{Name: "c", Currency: USD}))
	r := must(s.Subscribe(&SubscribeRequest{CustomerID: c.ID, PlanID: p.ID, Seats: 1}))
	a := must(s.Pay(&PayRequest{InvoiceID: r.Invoice.ID, Amount: new(int64(4))}))
	must(s.Pay(&PayRequest{InvoiceID: r.Invoice.ID}))
	must(s.Refund(RefundRequest{PaymentID: a.PaymentID, Amount: 3}))
	s.Refund(RefundRequest{PaymentID: a.PaymentID, Amount: 3})
	holds(t, s)
}

// TestBug2 has the shortest sequence that fails with -bug 2.
func TestBug2(t *testing.T) {
	s := New(*bug)
	p := must(s.CreatePlan(CreatePlanRequest{Name: "p", Currency: USD, SeatPrice: 10}))
	c := must(s.CreateCustomer(CreateCustomerRequest{Name: "c", Currency: USD}))
	a := must(s.CreateCoupon(CreateCouponRequest{Kind: AmountOff, Value: 1, Cycles: 1}))
	b := must(s.CreateCoupon(CreateCouponRequest{Kind: AmountOff, Value: 1, Cycles: 1}))
	r := must(s.Subscribe(&SubscribeRequest{CustomerID: c.ID, PlanID: p.ID, Seats: 1, CouponID: &a.ID}))
	must(0, s.ApplyCoupon(ApplyCouponRequest{SubscriptionID: r.Subscription.ID, CouponID: b.ID}))
	must(0, s.VoidInvoice(InvoiceRequest{InvoiceID: r.Invoice.ID}))
	holds(t, s)
}
