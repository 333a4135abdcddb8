package app

import (
	"fmt"
	"math/rand"
	"os"
	"sync"
	"testing"
	"time"

	"example.com/app/_lockstep/sources"
)

var (
	ofVariable                  = readAll()
	ofInit, ofMain, ofGoroutine []any

	firstTime, secondTime     = time.Now().UnixNano(), time.Now().UnixNano()
	firstNumber, secondNumber = rand.Int63(), rand.Int63()

	ofOnce         = sync.OnceValue(readAll)()
	ofProgramsOnce = salt()
	timeOfHelper   = now().UnixNano()
	tempDir        string
	// endOfWait is a time for which TestMain has waited, and afterWait its next reading.
	endOfWait, afterWait int64
)

func init() { ofInit = readAll() }

func TestMain(m *testing.M) {
	// These loops must end, and the number of their rounds must not shift the values below.
	for end := time.Now().Add(5 * time.Millisecond); time.Now().Before(end); rand.Int63() {
	}
	for endOfWait = time.Now().UnixMilli() + 200; time.Now().UnixMilli() < endOfWait; {
		time.Sleep(100 * time.Millisecond)
	}
	afterWait = now().UnixMilli()

	if os.Getenv("WAIT_ON_TIMERS") != "" {
		for end, rounds := time.Now().Unix()+1, 0; time.Now().Unix() < end; rounds++ {
			if <-time.After(10 * time.Millisecond); rounds > 200 {
				panic("the clock stands still")
			}
		}
	}
	tempDir, _ = os.MkdirTemp("", "")
	os.Remove(tempDir)

	ofMain = readAll()
	ofGoroutine = elsewhere(readAll)
	m.Run()
}

func TestPrintJumps(t *testing.T) { fmt.Println(sources.Fixtures().Jumps) }

// TestPrintInitialization prints the values of test files in one line, and then each of the program's.
func TestPrintInitialization(t *testing.T) {
	if firstTime >= secondTime || firstTime == timeOfHelper || firstNumber == secondNumber {
		t.Error("two reads have the same value")
	}
	if afterWait < endOfWait {
		t.Error("the clock has run backwards")
	}

	fmt.Println(ofVariable, ofInit, ofMain, ofGoroutine, ofOnce, firstTime, firstNumber)
	fmt.Println(ofProgramsOnce)
	fmt.Println(tempDir)
	for _, value := range ofProgram {
		fmt.Println(value)
	}
}
