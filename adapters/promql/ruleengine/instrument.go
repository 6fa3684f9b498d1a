package ruleengine

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/template/parse"
)

// The functions that instrumented templates call. Users' templates cannot call them, because rule files with unknown
// functions fail to load.
const (
	valueFunc = "__value" // gets the result of each command
	emitFunc  = "__emit"  // gets what is printed
	stepFunc  = "__step"  // begins each iteration of a loop
	depthFunc = "__depth" // gets 1 before a template is called, and -1 after
)

// instrument returns a template with the same output that reports all its work to a budget. text/template has no limits
// and cannot be interrupted, and Prometheus' expander accepts neither a parse tree nor a writer.
func instrument(name, text string) (string, error) {
	trees := map[string]*parse.Tree{}
	root := parse.New(name)
	root.Mode = parse.SkipFuncCheck
	if _, err := root.Parse(text, "", "", trees); err != nil {
		return "", err
	}
	var p printer
	for _, defined := range slices.Sorted(maps.Keys(trees)) {
		if defined == name {
			p.list(trees[defined].Root)
			continue
		}
		p.write("{{define ", strconv.Quote(defined), "}}")
		p.list(trees[defined].Root)
		p.write("{{end}}")
	}
	return p.String(), nil
}

// printer prints parse trees with calls to a budget inserted.
type printer struct{ strings.Builder }

func (p *printer) write(parts ...string) {
	for _, part := range parts {
		p.WriteString(part)
	}
}

func (p *printer) list(list *parse.ListNode) {
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.TextNode:
			p.write("{{", emitFunc, " ", strconv.Quote(string(n.Text)), "}}")
		case *parse.ActionNode:
			p.write("{{")
			p.pipe(n.Pipe)
			if len(n.Pipe.Decl) == 0 {
				p.write("|", emitFunc)
			}
			p.write("}}")
		case *parse.IfNode:
			p.branch("if", &n.BranchNode)
		case *parse.WithNode:
			p.branch("with", &n.BranchNode)
		case *parse.RangeNode:
			p.branch("range", &n.BranchNode)
		case *parse.TemplateNode:
			p.write("{{", depthFunc, " 1}}{{template ", strconv.Quote(n.Name), " ")
			if n.Pipe != nil {
				p.pipe(n.Pipe)
			}
			p.write("}}{{", depthFunc, " -1}}")
		default: // break and continue
			p.write(n.String())
		}
	}
}

func (p *printer) branch(keyword string, n *parse.BranchNode) {
	p.write("{{", keyword, " ")
	p.pipe(n.Pipe)
	p.write("}}")
	if n.NodeType == parse.NodeRange {
		p.write("{{", stepFunc, "}}")
	}
	p.list(n.List)
	if n.ElseList != nil {
		p.write("{{else}}")
		p.list(n.ElseList)
	}
	p.write("{{end}}")
}

func (p *printer) pipe(n *parse.PipeNode) {
	for i, variable := range n.Decl {
		p.write(variable.String())
		switch {
		case i < len(n.Decl)-1:
			p.write(", ")
		case n.IsAssign:
			p.write(" = ")
		default:
			p.write(" := ")
		}
	}
	for i, command := range n.Cmds {
		if i > 0 {
			p.write("|")
		}
		for _, argument := range command.Args {
			p.argument(argument)
			p.write(" ")
		}
		p.write("|", valueFunc)
	}
}

func (p *printer) argument(node parse.Node) {
	switch n := node.(type) {
	case *parse.PipeNode:
		p.write("(")
		p.pipe(n)
		p.write(")")
	case *parse.ChainNode:
		p.argument(n.Node)
		p.write(".", strings.Join(n.Field, "."))
	default:
		p.write(n.String())
	}
}
