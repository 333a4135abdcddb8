// Package warehouse is the in-memory state machine behind the fulfilment API:
// stock, reservations, orders, shipments and returns.
package warehouse

import (
	"errors"
	"time"

	"github.com/google/uuid"
)

// Errors returned by the service. Match them with errors.Is.
var (
	ErrInvalid      = errors.New("invalid request")
	ErrNotFound     = errors.New("not found")
	ErrConflict     = errors.New("conflict")
	ErrInsufficient = errors.New("insufficient stock")
)

const (
	maxQuantity   = 100_000
	maxPriceCents = 100_000_000
	maxSKULength  = 64
	maxOrderLines = 50
	returnWindow  = 30 * 24 * time.Hour
)

// Carrier is the company that moves a shipment.
type Carrier string

const (
	CarrierPost    Carrier = "post"
	CarrierCourier Carrier = "courier"
	CarrierFreight Carrier = "freight"
)

// OrderStatus is the fulfilment state of an order.
type OrderStatus string

const (
	OrderOpen      OrderStatus = "open"
	OrderPartial   OrderStatus = "partially_shipped"
	OrderShipped   OrderStatus = "shipped"
	OrderCancelled OrderStatus = "cancelled"
)

// ShipmentStatus is the state of a parcel.
type ShipmentStatus string

const (
	ShipmentInTransit ShipmentStatus = "in_transit"
	ShipmentDelivered ShipmentStatus = "delivered"
	ShipmentRecalled  ShipmentStatus = "recalled"
)

// Disposition is the outcome of inspecting returned goods.
type Disposition int

const (
	DispositionPending Disposition = iota
	DispositionRestock
	DispositionScrap
	DispositionReject
)

// CreateProductRequest adds a product to the catalogue.
type CreateProductRequest struct {
	SKU        string
	PriceCents int64
	FinalSale  bool // final-sale goods cannot be returned
}

// UpdateProductRequest changes the fields that are set.
type UpdateProductRequest struct {
	ProductID    uuid.UUID
	PriceCents   *int64
	Discontinued *bool
}

// StockRequest names a number of units of one product.
type StockRequest struct {
	ProductID uuid.UUID
	Quantity  int
}

// ReserveRequest sets stock aside for a customer's basket.
type ReserveRequest struct {
	ProductID uuid.UUID
	Customer  string
	Quantity  int
}

// ReleaseRequest gives up a reservation.
type ReleaseRequest struct {
	ReservationID uuid.UUID
}

// PlaceOrderRequest turns one customer's reservations into an order.
type PlaceOrderRequest struct {
	ReservationIDs []uuid.UUID
	Note           *string
}

// CancelOrderRequest cancels whatever has not been shipped yet.
type CancelOrderRequest struct {
	OrderID uuid.UUID
	Reason  string
}

// ShipRequest ships units of one order line.
type ShipRequest struct {
	OrderID   uuid.UUID
	ProductID uuid.UUID
	Carrier   Carrier
	Quantity  *int // nil ships everything outstanding on the line
}

// ShipmentRequest names a shipment.
type ShipmentRequest struct {
	ShipmentID uuid.UUID
}

// OpenReturnRequest announces that delivered goods are coming back.
type OpenReturnRequest struct {
	ShipmentID uuid.UUID
	Quantity   int
}

// ResolveReturnRequest records the inspection of a return.
type ResolveReturnRequest struct {
	ReturnID    uuid.UUID
	Disposition Disposition
}

// ListOrdersRequest filters orders; unset fields match everything.
type ListOrdersRequest struct {
	Customer *string
	Status   *OrderStatus
}

// Product is a catalogue entry with its stock position.
type Product struct {
	ID           uuid.UUID
	SKU          string
	PriceCents   int64
	FinalSale    bool
	Discontinued bool
	OnHand       int // physically in the building
	Reserved     int // promised to baskets
	Allocated    int // promised to orders
	Received     int // lifetime total
	WrittenOff   int // lifetime total
}

// Reservation is stock set aside before checkout.
type Reservation struct {
	ID        uuid.UUID
	ProductID uuid.UUID
	Customer  string
	Quantity  int
	CreatedAt time.Time
}

// OrderLine is one product on an order, at the price of the day.
type OrderLine struct {
	ProductID  uuid.UUID
	PriceCents int64
	Ordered    int
	Shipped    int
	Cancelled  int
}

// Order is a customer's purchase. Goods are charged when they ship.
type Order struct {
	ID            uuid.UUID
	Customer      string
	Status        OrderStatus
	Lines         []OrderLine
	Note          string
	CancelReason  string
	ChargedCents  int64
	RefundedCents int64
	PlacedAt      time.Time
}

// Shipment is a parcel holding units of one order line.
type Shipment struct {
	ID          uuid.UUID
	OrderID     uuid.UUID
	ProductID   uuid.UUID
	Quantity    int
	Carrier     Carrier
	Status      ShipmentStatus
	DeliveredAt time.Time
}

// Return is a claim against a delivered shipment.
type Return struct {
	ID          uuid.UUID
	ShipmentID  uuid.UUID
	Quantity    int
	Disposition Disposition
	RefundCents int64
}
