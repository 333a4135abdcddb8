// Package billing is the in-memory state machine behind the subscription
// billing API. All amounts are in minor units (cents).
package billing

import (
	"errors"
	"time"

	"github.com/google/uuid"
)

// Errors returned by the service, usually wrapped with detail.
var (
	ErrInvalid  = errors.New("invalid argument")
	ErrNotFound = errors.New("not found")
	ErrConflict = errors.New("conflict")
)

const (
	maxNameLen = 120
	maxPrice   = 10_000_000
	maxSeats   = 10_000
	maxCycles  = 36
)

// Currency is an ISO 4217 code.
type Currency string

const (
	USD Currency = "USD"
	EUR Currency = "EUR"
)

func (c Currency) valid() bool { return c == USD || c == EUR }

// CouponKind says how a coupon's value is read.
type CouponKind string

const (
	PercentOff CouponKind = "percent_off"
	AmountOff  CouponKind = "amount_off"
)

// SubscriptionStatus is the lifecycle state of a subscription.
type SubscriptionStatus string

const (
	SubscriptionActive   SubscriptionStatus = "active"
	SubscriptionEnding   SubscriptionStatus = "ending"
	SubscriptionCanceled SubscriptionStatus = "canceled"
)

// InvoiceStatus is the lifecycle state of an invoice.
type InvoiceStatus string

const (
	InvoiceOpen InvoiceStatus = "open"
	InvoicePaid InvoiceStatus = "paid"
	InvoiceVoid InvoiceStatus = "void"
)

// RefundTarget says where refunded money goes.
type RefundTarget int

const (
	RefundToSource RefundTarget = iota
	RefundToCredit
)

// Plan is a monthly price per seat.
type Plan struct {
	ID        uuid.UUID
	Name      string
	Currency  Currency
	SeatPrice int64
	SeatLimit int
}

// Customer is an account that is billed in one currency.
type Customer struct {
	ID       uuid.UUID
	Name     string
	Currency Currency
	Credit   int64
}

// Coupon discounts a number of period invoices, once per customer.
type Coupon struct {
	ID             uuid.UUID
	Kind           CouponKind
	Value          int64
	Cycles         int
	MaxRedemptions int // zero means no limit
	Redeemed       int
}

// Subscription ties a customer to a plan.
type Subscription struct {
	ID         uuid.UUID
	CustomerID uuid.UUID
	PlanID     uuid.UUID
	Status     SubscriptionStatus
	Seats      int
	Period     int
	Covered    int64     // list price already invoiced for this period
	CouponID   uuid.UUID // most recently redeemed coupon, if any
	CyclesLeft int
}

// Invoice is a demand for payment.
type Invoice struct {
	ID             uuid.UUID
	SubscriptionID uuid.UUID
	CustomerID     uuid.UUID
	CouponID       uuid.UUID
	Status         InvoiceStatus
	Period         int
	Subtotal       int64
	Discount       int64
	CreditApplied  int64
	Paid           int64
	Refunded       int64
	IssuedAt       time.Time
}

func (i *Invoice) due() int64 { return i.Subtotal - i.Discount - i.CreditApplied - i.Paid }

type payment struct {
	id        uuid.UUID
	invoiceID uuid.UUID
	amount    int64
	refunded  int64
}

type refund struct {
	id        uuid.UUID
	paymentID uuid.UUID
	amount    int64
	target    RefundTarget
}

type redemption struct{ customerID, couponID uuid.UUID }

// CreatePlanRequest describes a new plan.
type CreatePlanRequest struct {
	Name      string
	Currency  Currency
	SeatPrice int64
	SeatLimit *int
}

// CreateCustomerRequest describes a new customer.
type CreateCustomerRequest struct {
	Name     string
	Currency Currency
}

// CreateCouponRequest describes a new coupon.
type CreateCouponRequest struct {
	Kind           CouponKind
	Value          int64
	Cycles         int
	MaxRedemptions *int
}

// SubscribeRequest starts a subscription.
type SubscribeRequest struct {
	CustomerID uuid.UUID
	PlanID     uuid.UUID
	Seats      int
	CouponID   *uuid.UUID
}

// ChangeSeatsRequest sets the number of seats.
type ChangeSeatsRequest struct {
	SubscriptionID uuid.UUID
	Seats          int
}

// ChangePlanRequest moves a subscription to another plan.
type ChangePlanRequest struct {
	SubscriptionID uuid.UUID
	PlanID         uuid.UUID
}

// ApplyCouponRequest redeems a coupon on a running subscription.
type ApplyCouponRequest struct {
	SubscriptionID uuid.UUID
	CouponID       uuid.UUID
}

// CancelRequest ends a subscription.
type CancelRequest struct {
	SubscriptionID uuid.UUID
	AtPeriodEnd    bool
}

// SubscriptionRequest names a subscription.
type SubscriptionRequest struct{ SubscriptionID uuid.UUID }

// InvoiceRequest names an invoice.
type InvoiceRequest struct{ InvoiceID uuid.UUID }

// CustomerRequest names a customer.
type CustomerRequest struct{ CustomerID uuid.UUID }

// PayRequest records a payment; without Amount it pays all that is due.
type PayRequest struct {
	InvoiceID uuid.UUID
	Amount    *int64
}

// RefundRequest returns part or all of a payment.
type RefundRequest struct {
	PaymentID uuid.UUID
	Amount    int64
	Target    RefundTarget
}

// SubscriptionResponse is a subscription and the invoice just issued, if any.
type SubscriptionResponse struct {
	Subscription Subscription
	Invoice      *Invoice
}

// PayResponse is the receipt for a payment.
type PayResponse struct {
	PaymentID uuid.UUID
	Amount    int64
	StillDue  int64
}

// RefundResponse is the receipt for a refund.
type RefundResponse struct{ RefundID uuid.UUID }

// Balance is a customer's position.
type Balance struct{ Credit, Outstanding int64 }
