package target

import (
	"regexp"
	"strings"
)

const (
	// hidden replaces a secret, as in url.URL.Redacted.
	hidden = "xxxxx"
	// ErrorBytesMax bounds the text of an error that is kept, shown or logged.
	ErrorBytesMax = 1 << 10
	// redactedBytesMax bounds the part of an error that is searched for secrets. It exceeds ErrorBytesMax, because a
	// password is only recognized by the @ that follows it.
	redactedBytesMax = 16 * ErrorBytesMax
)

var (
	// password matches from the start of a URL's authority, or of a quoted address, to the end of its password. Errors
	// quote URLs that do not parse, so the password may contain any character unless it looks like a port.
	password = regexp.MustCompile(`((?:://|")[^\s/:"\[]*:)(?:[^\s/?#"]*|\d*[^\d\s/?#"].*?)(@|%40)`)
	// dialedPassword matches the errors of package net for a host that still has its credentials, as Docker's does.
	dialedPassword = regexp.MustCompile(`\b((?:lookup|address|tcp) [^\s/:"]*:)[^\s/]*@`)
	// unknownAnchor matches YAML's error for an unquoted password that begins with an asterisk.
	unknownAnchor = regexp.MustCompile(`(unknown anchor) '.*'`)
	// passwordPart matches the errors of net/url that repeat a part of a password.
	passwordPart = regexp.MustCompile(`(invalid (?:port|URL escape|character)) "(?:[^"\\]|\\.)*"`)
	// cutPassword matches the error of net/url for a password with a #, before which it cuts the URL.
	cutPassword = regexp.MustCompile(`(://[^\s/:"\[]*:)(?:[^"\\]|\\.)*(": invalid port) "(?:[^"\\]|\\.)*"`)
	parameter   = regexp.MustCompile(`([?&])([^\s=&?"]+)=([^\s&"]+)`)
	secretName  = regexp.MustCompile(
		`(?i)token|secret|passw|credential|signature|api.?key|access.?key|^(key|pass|pwd|sig|auth|authorization)$`)

	escapeDelimiters   = strings.NewReplacer(":", "%3A", "/", "%2F", "@", "%40")
	unescapeDelimiters = strings.NewReplacer("%3A", ":", "%3a", ":", "%2F", "/", "%2f", "/", "%40", "@")
)

// Redact returns a string without the secrets of the URLs in it: passwords, also those of URLs inside query
// parameters, and the values of parameters with names such as token.
func Redact(text string) string {
	return parameter.ReplaceAllStringFunc(redactPasswords(text), func(found string) string {
		parts := parameter.FindStringSubmatch(found)
		name, prefix := parts[2], parts[1]+parts[2]+"="
		if secretName.MatchString(name) {
			return prefix + hidden
		}
		value := unescapeDelimiters.Replace(parts[3])
		if redacted := redactAddress(value); redacted != value {
			return prefix + escapeDelimiters.Replace(redacted)
		}
		return found
	})
}

func redactPasswords(text string) string {
	redacted := password.ReplaceAllString(text, "${1}"+hidden+"${2}")
	if redacted != text {
		redacted = passwordPart.ReplaceAllString(redacted, "${1}")
	}
	return cutPassword.ReplaceAllString(redacted, "${1}"+hidden+"${2}")
}

// redactAddress hides the password of an address that may lack a scheme.
func redactAddress(address string) string {
	return strings.TrimPrefix(redactPasswords(`"`+address), `"`)
}

// RedactLabels hides the secrets in the labels of a target, in place, and returns the labels.
func RedactLabels(labels map[string]string) map[string]string {
	for name, value := range labels {
		param, isParam := strings.CutPrefix(name, "__param_")
		switch {
		case isParam && secretName.MatchString(param):
			labels[name] = hidden
		case !strings.ContainsAny(value, "@?"):
		case isParam || name == "__address__" || name == "instance":
			labels[name] = Redact(redactAddress(value))
		default:
			labels[name] = Redact(value)
		}
	}
	return labels
}

// ErrorText returns an error message that is safe to show: redacted, valid UTF-8, and at most about ErrorBytesMax long.
// A longer one loses its middle, since errors that quote their input give the reason at either end.
func ErrorText(text string) string {
	text = unknownAnchor.ReplaceAllString(shorten(text, redactedBytesMax), "$1")
	text = dialedPassword.ReplaceAllString(text, "${1}"+hidden+"@")
	return strings.ToValidUTF8(shorten(Redact(text), ErrorBytesMax), "\uFFFD")
}

func shorten(text string, bytesMax int) string {
	if len(text) <= bytesMax {
		return text
	}
	return text[:bytesMax*3/4] + " … " + text[len(text)-bytesMax/4:]
}
