package warehouse

import (
	"errors"
	"math"
	"testing"

	"example.com/services/measure"
	"github.com/google/uuid"
	"pgregory.net/rapid"
)

func TestRapid(t *testing.T) {
	num := rapid.OneOf(rapid.IntRange(1, 3), rapid.IntRange(1, 10), rapid.IntRange(1, 10), rapid.SampledFrom([]int{0, -1, maxQuantity, math.MaxInt, math.MinInt}))
	price := rapid.OneOf(rapid.Int64Range(0, maxPriceCents), rapid.Int64())
	str := rapid.SampledFrom([]string{"a", "b", "c", "A ", ""})
	carrier := rapid.SampledFrom([]Carrier{CarrierPost, CarrierCourier, CarrierFreight, ""})
	rapid.Check(t, func(t *rapid.T) {
		s := New(*bug)
		ids := map[string][]uuid.UUID{}
		keep := func(kind string, id uuid.UUID, err error) {
			if err == nil {
				ids[kind] = append(ids[kind], id)
			}
		}
		id := func(t *rapid.T, kind string) uuid.UUID {
			if len(ids[kind]) == 0 {
				t.Skip("no " + kind)
			}
			return ids[kind][rapid.IntRange(0, len(ids[kind])-1).Draw(t, kind)]
		}
		measure.Repeat(t, map[string]func(*rapid.T){
			"create": func(t *rapid.T) {
				v, err := s.CreateProduct(CreateProductRequest{str.Draw(t, "sku"), price.Draw(t, "price"), rapid.Bool().Draw(t, "final")})
				keep("product", v.ID, err)
			},
			"update": func(t *rapid.T) {
				s.UpdateProduct(&UpdateProductRequest{id(t, "product"), rapid.Ptr(price, true).Draw(t, "price"), rapid.Ptr(rapid.Bool(), true).Draw(t, "disc")})
			},
			"receive":  func(t *rapid.T) { s.ReceiveStock(StockRequest{id(t, "product"), num.Draw(t, "n")}) },
			"writeoff": func(t *rapid.T) { s.WriteOffStock(StockRequest{id(t, "product"), num.Draw(t, "n")}) },
			"reserve": func(t *rapid.T) {
				v, err := s.Reserve(ReserveRequest{id(t, "product"), str.Draw(t, "who"), num.Draw(t, "n")})
				keep("res", v.ID, err)
			},
			"release": func(t *rapid.T) { s.Release(ReleaseRequest{id(t, "res")}) },
			"order": func(t *rapid.T) {
				req := &PlaceOrderRequest{Note: rapid.Ptr(str, true).Draw(t, "note")}
				for range rapid.IntRange(1, 2).Draw(t, "lines") {
					req.ReservationIDs = append(req.ReservationIDs, id(t, "res"))
				}
				v, err := s.PlaceOrder(req)
				keep("order", v.ID, err)
			},
			"cancel": func(t *rapid.T) { s.CancelOrder(CancelOrderRequest{id(t, "order"), str.Draw(t, "why")}) },
			"ship": func(t *rapid.T) {
				v, err := s.Ship(&ShipRequest{id(t, "order"), id(t, "product"), carrier.Draw(t, "carrier"), rapid.Ptr(num, true).Draw(t, "n")})
				keep("ship", v.ID, err)
			},
			"deliver": func(t *rapid.T) { s.ConfirmDelivery(ShipmentRequest{id(t, "ship")}) },
			"recall":  func(t *rapid.T) { s.RecallShipment(ShipmentRequest{id(t, "ship")}) },
			"return": func(t *rapid.T) {
				v, err := s.OpenReturn(OpenReturnRequest{id(t, "ship"), num.Draw(t, "n")})
				keep("return", v.ID, err)
			},
			"resolve": func(t *rapid.T) {
				s.ResolveReturn(ResolveReturnRequest{id(t, "return"), Disposition(rapid.IntRange(0, 4).Draw(t, "d"))})
			},
			"read": func(t *rapid.T) {
				s.GetProduct(id(t, "product"))
				s.ListOrders(ListOrdersRequest{Customer: rapid.Ptr(str, true).Draw(t, "who")})
				s.GetOrder(id(t, "order"))
			},
			"nil": func(t *rapid.T) { s.UpdateProduct(nil); s.PlaceOrder(nil); s.Ship(nil) },
			"": func(t *rapid.T) {
				if err := errors.Join(s.InvariantStock(), s.InvariantOrders(), s.InvariantReturns()); err != nil {
					t.Fatal(err)
				}
			},
		})
	})
}
