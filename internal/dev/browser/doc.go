// Package browser drives headless Chromium, for the tests of the dashboard and of the reports.
package browser
