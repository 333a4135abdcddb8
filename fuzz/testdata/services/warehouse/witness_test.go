package warehouse

import (
	"errors"
	"flag"
	"testing"

	"github.com/google/uuid"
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
	if err := errors.Join(s.InvariantStock(), s.InvariantOrders(), s.InvariantReturns()); err != nil {
		t.Fatal(err)
	}
}

// shipOne makes five calls: it orders n units and ships one.
func shipOne(s *Service, n int) Shipment {
	one := 1
	p := must(s.CreateProduct(CreateProductRequest{SKU: "a", PriceCents: 1}))
	must(s.ReceiveStock(StockRequest{p.ID, n}))
	r := must(s.Reserve(ReserveRequest{p.ID, "c", n}))
	o := must(s.PlaceOrder(&PlaceOrderRequest{ReservationIDs: []uuid.UUID{r.ID}}))
	return must(s.Ship(&ShipRequest{o.ID, p.ID, CarrierPost, &one}))
}

// TestBug1 has the shortest sequence that fails with -bug 1.
func TestBug1(t *testing.T) {
	s := New(*bug)
	sh := shipOne(s, 2)
	must(s.CancelOrder(CancelOrderRequest{OrderID: sh.OrderID}))
	must(s.RecallShipment(ShipmentRequest{sh.ID}))
	holds(t, s)
}

// TestBug2 has the shortest sequence that fails with -bug 2.
func TestBug2(t *testing.T) {
	s := New(*bug)
	sh := shipOne(s, 1)
	must(s.ConfirmDelivery(ShipmentRequest{sh.ID}))
	r := must(s.OpenReturn(OpenReturnRequest{sh.ID, 1}))
	must(s.ResolveReturn(ResolveReturnRequest{r.ID, DispositionScrap}))
	s.OpenReturn(OpenReturnRequest{sh.ID, 1}) // must be refused
	holds(t, s)
}
