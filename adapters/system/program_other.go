//go:build !linux

package system

// ReleaseProgram does nothing here.
func ReleaseProgram() {}
