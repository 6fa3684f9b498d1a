//go:build !linux

package admission

var platformAcceptErrors []error
