package warehouse

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
)

// Service holds the state of one warehouse. It is not safe for concurrent use.
type Service struct {
	bug int

	products     map[uuid.UUID]*Product
	bySKU        map[string]uuid.UUID
	reservations map[uuid.UUID]*Reservation
	orders       map[uuid.UUID]*Order
	orderSeq     []uuid.UUID
	shipments    map[uuid.UUID]*Shipment
	returns      map[uuid.UUID]*Return
}

// New returns an empty warehouse. It has the bug of TestBug1 or TestBug2 if bug is 1 or 2, and otherwise none.
func New(bug int) *Service {
	return &Service{
		bug:          bug,
		products:     map[uuid.UUID]*Product{},
		bySKU:        map[string]uuid.UUID{},
		reservations: map[uuid.UUID]*Reservation{},
		orders:       map[uuid.UUID]*Order{},
		shipments:    map[uuid.UUID]*Shipment{},
		returns:      map[uuid.UUID]*Return{},
	}
}

// CreateProduct adds a product with no stock. SKUs are case-insensitive.
func (s *Service) CreateProduct(req CreateProductRequest) (Product, error) {
	sku := strings.ToUpper(strings.TrimSpace(req.SKU))
	if sku == "" || len(sku) > maxSKULength {
		return Product{}, fmt.Errorf("%w: SKU must have 1 to %d bytes", ErrInvalid, maxSKULength)
	}
	if err := checkPrice(req.PriceCents); err != nil {
		return Product{}, err
	}
	if _, taken := s.bySKU[sku]; taken {
		return Product{}, fmt.Errorf("%w: SKU %q exists", ErrConflict, sku)
	}
	p := &Product{ID: uuid.New(), SKU: sku, PriceCents: req.PriceCents, FinalSale: req.FinalSale}
	s.products[p.ID] = p
	s.bySKU[sku] = p.ID
	return *p, nil
}

// UpdateProduct reprices or discontinues a product. Orders keep their price.
func (s *Service) UpdateProduct(req *UpdateProductRequest) (Product, error) {
	if req == nil || (req.PriceCents == nil && req.Discontinued == nil) {
		return Product{}, fmt.Errorf("%w: nothing to update", ErrInvalid)
	}
	p, err := find(s.products, "product", req.ProductID)
	if err != nil {
		return Product{}, err
	}
	if req.PriceCents != nil {
		if err := checkPrice(*req.PriceCents); err != nil {
			return Product{}, err
		}
		p.PriceCents = *req.PriceCents
	}
	if req.Discontinued != nil {
		p.Discontinued = *req.Discontinued
	}
	return *p, nil
}

// ReceiveStock books in a delivery from a supplier.
func (s *Service) ReceiveStock(req StockRequest) (Product, error) {
	if err := checkQuantity(req.Quantity); err != nil {
		return Product{}, err
	}
	p, err := find(s.products, "product", req.ProductID)
	if err != nil {
		return Product{}, err
	}
	if p.Discontinued {
		return Product{}, fmt.Errorf("%w: %s is discontinued", ErrConflict, p.SKU)
	}
	p.OnHand += req.Quantity
	p.Received += req.Quantity
	return *p, nil
}

// WriteOffStock removes lost or damaged units that are not promised to anyone.
func (s *Service) WriteOffStock(req StockRequest) (Product, error) {
	if err := checkQuantity(req.Quantity); err != nil {
		return Product{}, err
	}
	p, err := find(s.products, "product", req.ProductID)
	if err != nil {
		return Product{}, err
	}
	if req.Quantity > p.available() {
		return Product{}, fmt.Errorf("%w: %d available", ErrInsufficient, p.available())
	}
	p.OnHand -= req.Quantity
	p.WrittenOff += req.Quantity
	return *p, nil
}

// Reserve sets available stock aside for a customer.
func (s *Service) Reserve(req ReserveRequest) (Reservation, error) {
	customer := strings.TrimSpace(req.Customer)
	if customer == "" {
		return Reservation{}, fmt.Errorf("%w: customer is required", ErrInvalid)
	}
	if err := checkQuantity(req.Quantity); err != nil {
		return Reservation{}, err
	}
	p, err := find(s.products, "product", req.ProductID)
	if err != nil {
		return Reservation{}, err
	}
	if p.Discontinued {
		return Reservation{}, fmt.Errorf("%w: %s is discontinued", ErrConflict, p.SKU)
	}
	if req.Quantity > p.available() {
		return Reservation{}, fmt.Errorf("%w: %d available", ErrInsufficient, p.available())
	}
	r := &Reservation{
		ID:        uuid.New(),
		ProductID: p.ID,
		Customer:  customer,
		Quantity:  req.Quantity,
		CreatedAt: time.Now(),
	}
	s.reservations[r.ID] = r
	p.Reserved += r.Quantity
	return *r, nil
}

// Release drops a reservation and makes its stock available again.
func (s *Service) Release(req ReleaseRequest) error {
	r, err := find(s.reservations, "reservation", req.ReservationID)
	if err != nil {
		return err
	}
	s.products[r.ProductID].Reserved -= r.Quantity
	delete(s.reservations, r.ID)
	return nil
}

// PlaceOrder consumes reservations; those for the same product share a line.
func (s *Service) PlaceOrder(req *PlaceOrderRequest) (Order, error) {
	if req == nil || len(req.ReservationIDs) == 0 || len(req.ReservationIDs) > maxOrderLines {
		return Order{}, fmt.Errorf("%w: need 1 to %d reservations", ErrInvalid, maxOrderLines)
	}
	var basket []*Reservation
	for _, id := range req.ReservationIDs {
		r, err := find(s.reservations, "reservation", id)
		if err != nil {
			return Order{}, err
		}
		if slices.Contains(basket, r) {
			return Order{}, fmt.Errorf("%w: reservation %s is listed twice", ErrInvalid, id)
		}
		if len(basket) > 0 && r.Customer != basket[0].Customer {
			return Order{}, fmt.Errorf("%w: reservations of different customers", ErrInvalid)
		}
		basket = append(basket, r)
	}

	o := &Order{ID: uuid.New(), Customer: basket[0].Customer, Status: OrderOpen, PlacedAt: time.Now()}
	if req.Note != nil {
		o.Note = *req.Note
	}
	for _, r := range basket {
		p := s.products[r.ProductID]
		if l := o.line(p.ID); l != nil {
			l.Ordered += r.Quantity
		} else {
			o.Lines = append(o.Lines, OrderLine{ProductID: p.ID, PriceCents: p.PriceCents, Ordered: r.Quantity})
		}
		p.Reserved -= r.Quantity
		p.Allocated += r.Quantity
		delete(s.reservations, r.ID)
	}
	s.orders[o.ID] = o
	s.orderSeq = append(s.orderSeq, o.ID)
	return o.clone(), nil
}

// CancelOrder cancels the unshipped part of an order and frees its stock.
func (s *Service) CancelOrder(req CancelOrderRequest) (Order, error) {
	o, err := find(s.orders, "order", req.OrderID)
	if err != nil {
		return Order{}, err
	}
	if o.Status != OrderOpen && o.Status != OrderPartial {
		return Order{}, fmt.Errorf("%w: order is %s", ErrConflict, o.Status)
	}
	for i := range o.Lines {
		l := &o.Lines[i]
		n := l.outstanding()
		s.products[l.ProductID].Allocated -= n
		l.Cancelled += n
	}
	o.Status = OrderCancelled
	o.CancelReason = req.Reason
	return o.clone(), nil
}

// Ship hands units of an order line to a carrier and charges for them.
func (s *Service) Ship(req *ShipRequest) (Shipment, error) {
	if req == nil {
		return Shipment{}, fmt.Errorf("%w: empty request", ErrInvalid)
	}
	switch req.Carrier {
	case CarrierPost, CarrierCourier, CarrierFreight:
	default:
		return Shipment{}, fmt.Errorf("%w: unknown carrier %q", ErrInvalid, req.Carrier)
	}
	o, err := find(s.orders, "order", req.OrderID)
	if err != nil {
		return Shipment{}, err
	}
	if o.Status != OrderOpen && o.Status != OrderPartial {
		return Shipment{}, fmt.Errorf("%w: order is %s", ErrConflict, o.Status)
	}
	l := o.line(req.ProductID)
	if l == nil {
		return Shipment{}, fmt.Errorf("%w: product %s on this order", ErrNotFound, req.ProductID)
	}
	n := l.outstanding()
	if req.Quantity != nil {
		n = *req.Quantity
	}
	if n <= 0 || n > l.outstanding() {
		return Shipment{}, fmt.Errorf("%w: cannot ship %d of %d outstanding", ErrInvalid, n, l.outstanding())
	}

	p := s.products[l.ProductID]
	p.OnHand -= n
	p.Allocated -= n
	l.Shipped += n
	o.ChargedCents += int64(n) * l.PriceCents
	o.refreshStatus()
	sh := &Shipment{
		ID:        uuid.New(),
		OrderID:   o.ID,
		ProductID: p.ID,
		Quantity:  n,
		Carrier:   req.Carrier,
		Status:    ShipmentInTransit,
	}
	s.shipments[sh.ID] = sh
	return *sh, nil
}

// ConfirmDelivery records the carrier's proof of delivery.
func (s *Service) ConfirmDelivery(req ShipmentRequest) (Shipment, error) {
	sh, err := s.inTransit(req.ShipmentID)
	if err != nil {
		return Shipment{}, err
	}
	sh.Status = ShipmentDelivered
	sh.DeliveredAt = time.Now()
	return *sh, nil
}

// RecallShipment takes an undelivered parcel back and reverses its charge.
func (s *Service) RecallShipment(req ShipmentRequest) (Shipment, error) {
	sh, err := s.inTransit(req.ShipmentID)
	if err != nil {
		return Shipment{}, err
	}
	o, p := s.orders[sh.OrderID], s.products[sh.ProductID]
	l := o.line(p.ID)
	sh.Status = ShipmentRecalled
	p.OnHand += sh.Quantity
	l.Shipped -= sh.Quantity
	if s.bug != 1 && o.Status == OrderCancelled {
		l.Cancelled += sh.Quantity
	} else {
		p.Allocated += sh.Quantity
	}
	o.ChargedCents -= int64(sh.Quantity) * l.PriceCents
	o.refreshStatus()
	return *sh, nil
}

// OpenReturn authorises the return of units from a delivered shipment.
func (s *Service) OpenReturn(req OpenReturnRequest) (Return, error) {
	if err := checkQuantity(req.Quantity); err != nil {
		return Return{}, err
	}
	sh, err := find(s.shipments, "shipment", req.ShipmentID)
	if err != nil {
		return Return{}, err
	}
	switch {
	case sh.Status != ShipmentDelivered:
		return Return{}, fmt.Errorf("%w: shipment is %s", ErrConflict, sh.Status)
	case s.products[sh.ProductID].FinalSale:
		return Return{}, fmt.Errorf("%w: final-sale goods cannot be returned", ErrConflict)
	case time.Since(sh.DeliveredAt) > returnWindow:
		return Return{}, fmt.Errorf("%w: the return window has closed", ErrConflict)
	}
	if left := s.returnable(sh); req.Quantity > left {
		return Return{}, fmt.Errorf("%w: only %d returnable", ErrConflict, left)
	}
	r := &Return{ID: uuid.New(), ShipmentID: sh.ID, Quantity: req.Quantity}
	s.returns[r.ID] = r
	return *r, nil
}

// ResolveReturn closes a return. Unless it is rejected the customer is refunded.
func (s *Service) ResolveReturn(req ResolveReturnRequest) (Return, error) {
	if req.Disposition < DispositionRestock || req.Disposition > DispositionReject {
		return Return{}, fmt.Errorf("%w: disposition %d", ErrInvalid, req.Disposition)
	}
	r, err := find(s.returns, "return", req.ReturnID)
	if err != nil {
		return Return{}, err
	}
	if r.Disposition != DispositionPending {
		return Return{}, fmt.Errorf("%w: return is already resolved", ErrConflict)
	}
	r.Disposition = req.Disposition
	if r.Disposition == DispositionReject {
		return *r, nil
	}
	sh := s.shipments[r.ShipmentID]
	o := s.orders[sh.OrderID]
	r.RefundCents = int64(r.Quantity) * o.line(sh.ProductID).PriceCents
	o.RefundedCents += r.RefundCents
	if r.Disposition == DispositionRestock {
		s.products[sh.ProductID].OnHand += r.Quantity
	}
	return *r, nil
}

// GetProduct returns a product and its stock position.
//
//lockstep:query
func (s *Service) GetProduct(id uuid.UUID) (Product, error) {
	p, err := find(s.products, "product", id)
	if err != nil {
		return Product{}, err
	}
	return *p, nil
}

// GetOrder returns an order.
//
//lockstep:query
func (s *Service) GetOrder(id uuid.UUID) (Order, error) {
	o, err := find(s.orders, "order", id)
	if err != nil {
		return Order{}, err
	}
	return o.clone(), nil
}

// ListOrders returns the matching orders, oldest first.
//
//lockstep:query
func (s *Service) ListOrders(req ListOrdersRequest) ([]Order, error) {
	var out []Order
	for _, id := range s.orderSeq {
		o := s.orders[id]
		if req.Customer != nil && o.Customer != *req.Customer {
			continue
		}
		if req.Status != nil && o.Status != *req.Status {
			continue
		}
		out = append(out, o.clone())
	}
	return out, nil
}

func (s *Service) inTransit(id uuid.UUID) (*Shipment, error) {
	sh, err := find(s.shipments, "shipment", id)
	if err != nil {
		return nil, err
	}
	if sh.Status != ShipmentInTransit {
		return nil, fmt.Errorf("%w: shipment is %s", ErrConflict, sh.Status)
	}
	return sh, nil
}

// returnable is how many units of a shipment can still be claimed.
func (s *Service) returnable(sh *Shipment) int {
	left := sh.Quantity
	for _, r := range s.returns {
		if r.ShipmentID != sh.ID {
			continue
		}
		switch r.Disposition {
		case DispositionPending, DispositionRestock:
			left -= r.Quantity
		}
		if s.bug != 2 && r.Disposition == DispositionScrap {
			left -= r.Quantity
		}
	}
	return left
}

func (p *Product) available() int { return p.OnHand - p.Reserved - p.Allocated }

func (l *OrderLine) outstanding() int { return l.Ordered - l.Shipped - l.Cancelled }

func (o *Order) line(productID uuid.UUID) *OrderLine {
	for i := range o.Lines {
		if o.Lines[i].ProductID == productID {
			return &o.Lines[i]
		}
	}
	return nil
}

func (o *Order) refreshStatus() {
	if o.Status == OrderCancelled {
		return
	}
	var shipped, outstanding int
	for _, l := range o.Lines {
		shipped += l.Shipped
		outstanding += l.outstanding()
	}
	switch {
	case outstanding == 0:
		o.Status = OrderShipped
	case shipped > 0:
		o.Status = OrderPartial
	default:
		o.Status = OrderOpen
	}
}

func (o *Order) clone() Order {
	c := *o
	c.Lines = slices.Clone(o.Lines)
	return c
}

func find[T any](m map[uuid.UUID]*T, kind string, id uuid.UUID) (*T, error) {
	v, ok := m[id]
	if !ok {
		return nil, fmt.Errorf("%w: %s %s", ErrNotFound, kind, id)
	}
	return v, nil
}

func checkQuantity(n int) error {
	if n < 1 || n > maxQuantity {
		return fmt.Errorf("%w: quantity must be 1 to %d", ErrInvalid, maxQuantity)
	}
	return nil
}

func checkPrice(cents int64) error {
	if cents < 0 || cents > maxPriceCents {
		return fmt.Errorf("%w: price must be 0 to %d cents", ErrInvalid, maxPriceCents)
	}
	return nil
}
