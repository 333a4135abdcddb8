package billing

import (
	"errors"
	"math"
	"testing"

	"example.com/services/measure"
	"github.com/google/uuid"
	"pgregory.net/rapid"
)

func pick[T any](t *rapid.T, xs ...T) T {
	if len(xs) == 0 {
		t.Skip("nothing to pick")
	}
	return rapid.SampledFrom(xs).Draw(t, "pick")
}

func opt[T any](t *rapid.T, v T) *T { return pick(t, nil, &v) }

func num(t *rapid.T) int {
	if rapid.IntRange(0, 9).Draw(t, "odd") == 5 {
		return pick(t, 0, -1, 100, 10_000, 10_000_000, math.MaxInt, math.MinInt)
	}
	return rapid.IntRange(1, 30).Draw(t, "n")
}

func TestRapid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(*bug)
		var plans, custs, coupons, subs, invs, pays []uuid.UUID
		keep := func(to *[]uuid.UUID, id uuid.UUID, err error) {
			if err == nil {
				*to = append(*to, id)
			}
		}
		billed := func(r SubscriptionResponse, err error) {
			if r.Invoice != nil {
				keep(&invs, r.Invoice.ID, err)
			}
		}
		name := func(t *rapid.T) string { return pick(t, "a", "b", "c", "") }
		cur := func(t *rapid.T) Currency { return pick(t, USD, USD, EUR, "") }
		measure.Repeat(t, map[string]func(*rapid.T){
			"plan": func(t *rapid.T) {
				r, err := s.CreatePlan(CreatePlanRequest{name(t), cur(t), int64(num(t)), opt(t, num(t))})
				keep(&plans, r.ID, err)
			},
			"customer": func(t *rapid.T) {
				r, err := s.CreateCustomer(CreateCustomerRequest{name(t), cur(t)})
				keep(&custs, r.ID, err)
			},
			"coupon": func(t *rapid.T) {
				r, err := s.CreateCoupon(CreateCouponRequest{pick(t, PercentOff, AmountOff, ""), int64(num(t)), num(t), opt(t, num(t))})
				keep(&coupons, r.ID, err)
			},
			"subscribe": func(t *rapid.T) {
				req := &SubscribeRequest{CustomerID: pick(t, custs...), PlanID: pick(t, plans...), Seats: num(t)}
				if len(coupons) > 0 {
					req.CouponID = opt(t, pick(t, coupons...))
				}
				r, err := s.Subscribe(req)
				keep(&subs, r.Subscription.ID, err)
				billed(r, err)
			},
			"seats":  func(t *rapid.T) { billed(s.ChangeSeats(ChangeSeatsRequest{pick(t, subs...), num(t)})) },
			"switch": func(t *rapid.T) { billed(s.ChangePlan(ChangePlanRequest{pick(t, subs...), pick(t, plans...)})) },
			"apply":  func(t *rapid.T) { s.ApplyCoupon(ApplyCouponRequest{pick(t, subs...), pick(t, coupons...)}) },
			"renew":  func(t *rapid.T) { billed(s.Renew(SubscriptionRequest{pick(t, subs...)})) },
			"cancel": func(t *rapid.T) { s.Cancel(CancelRequest{pick(t, subs...), pick(t, true, false)}) },
			"pay": func(t *rapid.T) {
				r, err := s.Pay(&PayRequest{pick(t, invs...), opt(t, int64(num(t)))})
				keep(&pays, r.PaymentID, err)
			},
			"refund": func(t *rapid.T) {
				s.Refund(RefundRequest{pick(t, pays...), int64(num(t)), pick(t, RefundToSource, RefundToCredit, 7)})
			},
			"void": func(t *rapid.T) { s.VoidInvoice(InvoiceRequest{pick(t, invs...)}) },
			"read": func(t *rapid.T) {
				c := CustomerRequest{pick(t, custs...)}
				s.GetBalance(c)
				s.ListInvoices(c)
				s.GetSubscription(SubscriptionRequest{pick(t, subs...)})
			},
			"nil": func(t *rapid.T) { s.Subscribe(nil); s.Pay(nil) },
			"": func(t *rapid.T) {
				if err := errors.Join(s.InvariantLedger(), s.InvariantSubscriptions()); err != nil {
					t.Fatal(err)
				}
			},
		})
	})
}
