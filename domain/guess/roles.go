package guess

import (
	"slices"
	"strings"
)

// Roles has the names of a table's columns by their use.
type Roles struct {
	Times, Values, Tags []string
	ID                  string
	// HasColumnTag says that a tag has the name of each value's column.
	HasColumnTag bool
	// All has every column, used or not.
	All []string
	// AreFixed says that the format prescribes the roles, as in an export. Naming a column would turn that off.
	AreFixed bool
}

// IsTable reports whether the roles are those of a table. Other formats have none.
func (r Roles) IsTable() bool { return len(r.Times) > 0 }

// NamesColumn reports whether a value of --tag is a column, or "" for none, and not a constant tag.
func (r Roles) NamesColumn(tag string) bool {
	return !strings.Contains(tag, "=") || slices.Contains(r.All, tag)
}

// Choice names the columns of tags and values. Naming only one kind would change what is inferred about the other.
func (r Roles) Choice(meaning string) Choice {
	if !slices.ContainsFunc(r.Tags, r.NamesColumn) {
		r.Tags = append([]string{""}, r.Tags...)
	}
	c := NewChoice(meaning, "tag", r.Tags...)
	if len(r.Values) == 0 || (len(r.Values) == 1 && r.HasColumnTag) { // A single --value would drop that tag.
		return c
	}
	return c.With(Flag{Name: "value", Values: r.Values})
}

// WithTags returns the roles in which further columns are tags.
func (r Roles) WithTags(names ...string) Roles {
	r.Tags = slices.Clone(r.Tags)
	for _, name := range names {
		if !slices.Contains(r.Tags, name) {
			r.Tags = append(r.Tags, name)
		}
	}
	r.Values = except(r.Values, names)
	return r
}

// WithoutTags returns the roles in which some columns are no tags.
func (r Roles) WithoutTags(names ...string) Roles {
	r.Tags = except(r.Tags, names)
	return r
}

// WithValues returns the roles in which only these columns have values.
func (r Roles) WithValues(names ...string) Roles {
	r.Values = names
	r.HasColumnTag = false
	return r.WithoutTags(names...)
}

func except(names, omitted []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(omitted, name) })
}
