package warehouse

import (
	"fmt"

	"github.com/google/uuid"
)

// InvariantStock checks each product's counters against the documents.
func (s *Service) InvariantStock() error {
	reserved, allocated, out := map[uuid.UUID]int{}, map[uuid.UUID]int{}, map[uuid.UUID]int{}
	for _, r := range s.reservations {
		reserved[r.ProductID] += r.Quantity
	}
	for _, o := range s.orders {
		for _, l := range o.Lines {
			out[l.ProductID] += l.Shipped
			if o.Status != OrderCancelled {
				allocated[l.ProductID] += l.outstanding()
			}
		}
	}
	for _, r := range s.returns {
		if r.Disposition == DispositionRestock {
			out[s.shipments[r.ShipmentID].ProductID] -= r.Quantity
		}
	}
	for id, p := range s.products {
		switch want := p.Received - p.WrittenOff - out[id]; {
		case p.OnHand != want:
			return fmt.Errorf("%s: %d on hand, movements say %d", p.SKU, p.OnHand, want)
		case p.Reserved != reserved[id]:
			return fmt.Errorf("%s: %d reserved, reservations say %d", p.SKU, p.Reserved, reserved[id])
		case p.Allocated != allocated[id]:
			return fmt.Errorf("%s: %d allocated, orders say %d", p.SKU, p.Allocated, allocated[id])
		case p.available() < 0:
			return fmt.Errorf("%s: oversold by %d", p.SKU, -p.available())
		}
	}
	return nil
}

// InvariantOrders checks order lines and charges against the shipments.
func (s *Service) InvariantOrders() error {
	shipped := map[[2]uuid.UUID]int{}
	for _, sh := range s.shipments {
		if sh.Status != ShipmentRecalled {
			shipped[[2]uuid.UUID{sh.OrderID, sh.ProductID}] += sh.Quantity
		}
	}
	for id, o := range s.orders {
		var charged int64
		for _, l := range o.Lines {
			if l.Shipped != shipped[[2]uuid.UUID{id, l.ProductID}] || l.outstanding() < 0 {
				return fmt.Errorf("order %s: line %+v disagrees with its shipments", id, l)
			}
			charged += int64(l.Shipped) * l.PriceCents
		}
		if o.ChargedCents != charged || o.RefundedCents > charged {
			return fmt.Errorf("order %s: charged %d and refunded %d for goods worth %d",
				id, o.ChargedCents, o.RefundedCents, charged)
		}
	}
	return nil
}

// InvariantReturns checks that no more comes back than was delivered.
func (s *Service) InvariantReturns() error {
	claimed := map[uuid.UUID]int{}
	for _, r := range s.returns {
		if r.Disposition != DispositionReject {
			claimed[r.ShipmentID] += r.Quantity
		}
	}
	for id, n := range claimed {
		if sh := s.shipments[id]; sh.Status != ShipmentDelivered || n > sh.Quantity {
			return fmt.Errorf("shipment %s (%s): %d of %d units returned", id, sh.Status, n, sh.Quantity)
		}
	}
	return nil
}
