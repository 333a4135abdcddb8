package billing

import (
	"fmt"

	"github.com/google/uuid"
)

// InvariantLedger checks that invoices, payments, refunds and credit agree.
func (s *Service) InvariantLedger() error {
	paid, refunded, credit := map[uuid.UUID]int64{}, map[uuid.UUID]int64{}, map[uuid.UUID]int64{}
	byPayment := map[uuid.UUID]int64{}
	for _, r := range s.refunds {
		inv := s.invoices[s.payments[r.paymentID].invoiceID]
		byPayment[r.paymentID] += r.amount
		refunded[inv.ID] += r.amount
		if r.target == RefundToCredit {
			credit[inv.CustomerID] += r.amount
		}
	}
	for id, p := range s.payments {
		if p.refunded != byPayment[id] || p.refunded > p.amount {
			return fmt.Errorf("payment %s of %d has refunds of %d", id, p.amount, byPayment[id])
		}
		paid[p.invoiceID] += p.amount
	}
	for id, inv := range s.invoices {
		if inv.Paid != paid[id] || inv.Refunded != refunded[id] {
			return fmt.Errorf("invoice %s disagrees with its payments", id)
		}
		if inv.due() < 0 || (inv.due() == 0) != (inv.Status == InvoicePaid) {
			return fmt.Errorf("invoice %s is %s with %d due", id, inv.Status, inv.due())
		}
		if inv.Status != InvoiceVoid {
			credit[inv.CustomerID] -= inv.CreditApplied
		} else if inv.Paid != inv.Refunded {
			return fmt.Errorf("void invoice %s holds money", id)
		}
	}
	for id, c := range s.customers {
		if c.Credit < 0 || c.Credit != credit[id] {
			return fmt.Errorf("customer %s has credit %d, want %d", id, c.Credit, credit[id])
		}
	}
	return nil
}

// InvariantSubscriptions checks seats, invoiced amounts and coupon use.
func (s *Service) InvariantSubscriptions() error {
	for id, sub := range s.subs {
		if err := s.checkPlan(s.customers[sub.CustomerID], sub.PlanID, sub.Seats); err != nil {
			return fmt.Errorf("subscription %s: %w", id, err)
		}
		billed, used := int64(0), 0
		for _, inv := range s.history[sub.CustomerID] {
			if inv.SubscriptionID != id {
				continue
			}
			if inv.Period == sub.Period {
				billed += inv.Subtotal
			}
			if inv.CouponID == sub.CouponID && inv.Status != InvoiceVoid {
				used++
			}
		}
		if billed != sub.Covered || billed < s.listPrice(sub) {
			return fmt.Errorf("subscription %s costs %d, invoiced %d", id, s.listPrice(sub), billed)
		}
		if c, ok := s.coupons[sub.CouponID]; ok && used+sub.CyclesLeft != c.Cycles {
			return fmt.Errorf("subscription %s: %d cycles used and %d left of %d", id, used, sub.CyclesLeft, c.Cycles)
		}
	}
	redeemed := map[uuid.UUID]int{}
	for r := range s.redemptions {
		redeemed[r.couponID]++
	}
	for id, c := range s.coupons {
		if c.Redeemed != redeemed[id] || (c.MaxRedemptions > 0 && c.Redeemed > c.MaxRedemptions) {
			return fmt.Errorf("coupon %s was redeemed %d times", id, redeemed[id])
		}
	}
	return nil
}
