package wording

import (
	"errors"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

const loginRequired = "the server only serves authenticated clients"

// LoginAdvice returns how to log in if err is a refusal for lack of a login, and otherwise "".
func LoginAdvice(err error) string {
	if !errors.Is(err, wire.ErrSessionClosedRequireSASLAuth) {
		return ""
	}
	return "even root must log in, with --auth or $ZABKEEPER_AUTH, or with --ca and --cert"
}

// explainLogin explains a refusal for lack of a login, or returns "".
func explainLogin(err error) string {
	advice := LoginAdvice(err)
	if advice == "" {
		return ""
	}
	return strings.ReplaceAll(err.Error(), wire.ErrSessionClosedRequireSASLAuth.Error(), loginRequired) + "; " + advice
}
