package config

import (
	"errors"
	"fmt"
	"io"

	"github.com/goccy/go-yaml/scanner"
	"github.com/goccy/go-yaml/token"
)

// The YAML parser takes quadratic time or memory in the nesting depth, the keys of one mapping, the
// length of key paths and the number of empty values. These bounds are checked before it runs.
const (
	maxBrackets  = 32   // nesting depth of brackets
	maxLineMarks = 64   // dashes, question marks, colons, anchors and tags in a line, outside brackets
	maxIndent    = 256  // columns before the first token of a line
	maxLineBytes = 4096 // bytes of a line
	maxKeys      = 256  // keys of one mapping
	maxPathBytes = 256  // bytes of a key and all keys above it
	maxEmpty     = 256  // keys and list items without a value
	maxDocuments = 16   // document markers and directives
	maxTokens    = 400_000
)

// tokenize returns the tokens of text, or the position and description of the first limit exceeded.
func tokenize(text string) (tokens token.Tokens, at position, why string) {
	var s scanner.Scanner
	s.Init(text)
	shape := shapeCounter{last: &token.Token{Position: &token.Position{}}}
	for {
		more, err := s.Scan()
		if errors.Is(err, io.EOF) {
			return tokens, position{}, ""
		}
		for _, t := range more {
			if t.Type == token.CommentType {
				continue
			}
			tokens.Add(t)
			shape.count(t)
			if why := shape.exceeded(); why != "" {
				return nil, tokenPosition(t), why
			}
		}
		if err != nil {
			return tokens, position{}, "" // the parser reports the invalid token
		}
	}
}

// shapeCounter measures a document from its tokens.
type shapeCounter struct {
	last                                    *token.Token
	open                                    []level      // enclosing mappings and lists
	brackets                                []token.Type // open brackets
	start                                   int          // column at which the current key starts
	bareKey                                 bool         // the current entry in braces has no colon yet
	tokens, marks, indent, empty, documents int
}

// level is an open mapping or block list.
type level struct{ brackets, column, keys, pathBytes int }

func (s *shapeCounter) top() level {
	if len(s.open) == 0 {
		return level{}
	}
	return s.open[len(s.open)-1]
}

func (s *shapeCounter) count(t *token.Token) {
	s.tokens++
	if s.endsEmptyValue(t) {
		s.empty++
	}
	if t.Position.Line != s.last.Position.Line {
		s.marks, s.start = 0, t.Position.Column
		if len(s.brackets) == 0 {
			s.indent = t.Position.Column - 1
		}
	} else if s.last.Type == token.SequenceEntryType {
		s.start = t.Position.Column
	}
	switch t.Type {
	case token.SequenceStartType, token.MappingStartType:
		s.brackets, s.bareKey = append(s.brackets, t.Type), t.Type == token.MappingStartType
	case token.SequenceEndType, token.MappingEndType:
		s.brackets, s.bareKey = s.brackets[:max(0, len(s.brackets)-1)], false
		for s.top().brackets > len(s.brackets) {
			s.open = s.open[:len(s.open)-1]
		}
	case token.CollectEntryType:
		s.bareKey = len(s.brackets) > 0 && s.brackets[len(s.brackets)-1] == token.MappingStartType
	case token.MappingValueType:
		s.bareKey = false
		s.enter(1, len(s.last.Value)+1)
	case token.MappingKeyType:
		s.empty++ // an explicit key needs no value
		s.enter(0, len("?"))
	case token.SequenceEntryType:
		s.enter(0, len("[]"))
	case token.AnchorType, token.AliasType:
		s.mark()
	case token.TagType:
		s.empty++ // a tag needs no value
		s.mark()
	case token.DocumentHeaderType, token.DocumentEndType, token.DirectiveType:
		s.documents++
	default:
	}
	s.last = t
}

func (s *shapeCounter) mark() {
	if len(s.brackets) == 0 {
		s.marks++
	}
}

// enter records a key or a list item, and closes the levels that it ends.
func (s *shapeCounter) enter(keys, pathBytes int) {
	s.mark()
	next := level{brackets: len(s.brackets), keys: keys}
	if next.brackets == 0 {
		next.column = s.start
	}
	for len(s.open) > 0 && s.top().brackets == next.brackets && s.top().column >= next.column {
		if s.top().column == next.column {
			next.keys += s.top().keys
			if keys == 0 { // a list may be indented no further than its key
				next.pathBytes = s.top().pathBytes
			}
		}
		s.open = s.open[:len(s.open)-1]
	}
	next.pathBytes = max(next.pathBytes, s.top().pathBytes+pathBytes)
	s.open = append(s.open, next)
}

// endsEmptyValue reports whether t shows that the key or list item before it has no value.
func (s *shapeCounter) endsEmptyValue(t *token.Token) bool {
	last := s.last
	if name := last.Prev; name != nil && name.Type == token.AnchorType && name.Prev != nil {
		last = name.Prev // an anchor is not a value
	}
	afterKey := last.Type == token.MappingValueType
	if t.Type == token.CollectEntryType || t.Type == token.MappingEndType || t.Type == token.SequenceEndType {
		return afterKey || s.bareKey && last.Type != token.MappingStartType && last.Type != token.CollectEntryType
	}
	if afterKey && t.Type == token.SequenceEntryType {
		return t.Position.Column < s.top().column
	}
	if last.Type == token.SequenceEntryType {
		return t.Position.Column <= last.Position.Column
	}
	return afterKey && t.Position.Column <= s.top().column
}

func (s *shapeCounter) exceeded() string {
	for _, bound := range [...]struct {
		found, most int
		what        string
	}{
		{len(s.brackets), maxBrackets, "%d nested brackets"},
		{s.marks, maxLineMarks, "%d of the YAML indicators - ? : & * ! in one line"},
		{s.indent, maxIndent, "a line indented by %d columns"},
		{s.top().keys, maxKeys, "%d keys in one mapping"},
		{s.top().pathBytes, maxPathBytes, "a key path of %d bytes"},
		{s.empty, maxEmpty, "%d empty values or tags"},
		{s.documents, maxDocuments, "%d document markers"},
		{s.tokens, maxTokens, "%d YAML tokens"},
	} {
		if bound.found > bound.most {
			return fmt.Sprintf("found "+bound.what+", want at most %d", bound.found, bound.most)
		}
	}
	return ""
}
