package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// ConnectionFlags are the flags of every command that connects to a server.
type ConnectionFlags struct {
	Server, Token, CA     string
	ClientCert, ClientKey string
}

// AddTo adds the flags to cmd.
func (f *ConnectionFlags) AddTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.Server, "server", "",
		"`URL` of the server; default: RAFTMETRICS_SERVER, or the local server at PORT")
	flags.StringVar(&f.Token, "token", "",
		"bearer `token`; default: AUTH_TOKEN, or for the local server a token from AUTH_TOKEN_FILE or TOKENS_FILE")
	flags.StringVar(&f.CA, "ca", "",
		"PEM `file` with the CA certificates to trust; default: those of the system or SSL_CERT_FILE")
	flags.StringVar(&f.ClientCert, "client-cert", "", "PEM `file` with the client certificate to present")
	flags.StringVar(&f.ClientKey, "client-key", "",
		"PEM `file` with the key of the client certificate; default: the certificate's file")
}

// applyConventions gives cmd and its subcommands the help header and the argument check that all commands share.
func applyConventions(cmd *cobra.Command) {
	cmd.Long = strings.TrimSpace("raftmetrics: " + cmd.Short + ".\n" + cmd.Long)
	cmd.Args = checkArgs
	cmd.DisableFlagsInUseLine = !cmd.HasFlags()
	if !cmd.Runnable() {
		cmd.RunE = func(cmd *cobra.Command, _ []string) error {
			return usagef("%s needs a command; %s --help lists them", nameOf(cmd), cmd.CommandPath())
		}
	}
	for _, sub := range cmd.Commands() {
		applyConventions(sub)
	}
}

// checkArgs checks the number of arguments against cmd.Use, where "[NAME]" is optional and a final "[NAME...]" may be
// repeated. Unlike cobra's validators, it names the missing or surplus argument.
func checkArgs(cmd *cobra.Command, args []string) error {
	names := strings.Fields(cmd.Use)[1:]
	switch {
	case cmd.HasSubCommands() && len(args) > 0:
		return usagef("unknown command %q for %s", args[0], nameOf(cmd))
	case len(args) < len(names) && !strings.HasPrefix(names[len(args)], "["):
		return usagef("%s needs %s", nameOf(cmd), names[len(args)])
	case len(args) > len(names) && !strings.HasSuffix(cmd.Use, "...]"):
		return usagef("unknown argument %q for %s", args[len(names)], nameOf(cmd))
	}
	return nil
}

// RequireFlags returns a PreRunE function that fails with ExitUsage unless all named flags are set. The error of
// cobra's MarkFlagRequired cannot be told from a failure of the command.
func RequireFlags(names ...string) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		for _, name := range names {
			if !cmd.Flags().Changed(name) {
				return usagef("--%s is missing", name)
			}
		}
		return nil
	}
}

// nameOf returns the command's path without the program name.
func nameOf(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// CompleteFlag registers the shell completion of a flag's value.
func CompleteFlag(cmd *cobra.Command, name string, complete cobra.CompletionFunc) {
	_ = cmd.RegisterFlagCompletionFunc(name, complete) // fails only for an unknown flag
}

// CompleteValues completes one of the given values.
func CompleteValues(values ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		matches := slices.DeleteFunc(slices.Clone(values), func(v string) bool { return !strings.HasPrefix(v, prefix) })
		return matches, cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteList completes the last item of a comma-separated list.
func CompleteList(item cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		head := prefix[:strings.LastIndexByte(prefix, ',')+1]
		words, directive := item(cmd, args, prefix[len(head):])
		for i := range words {
			words[i] = head + words[i]
		}
		return words, directive
	}
}
