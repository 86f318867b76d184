package query

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// noEmptyValues is the error for a search for "" in a field that does not index it.
const noEmptyValues = "Use `INDEXEMPTY` in field creation in order to index and query for empty strings"

func (p *parser) prepareText() {
	if p.splitter == nil {
		p.splitter, p.stemmer = text.NewSplitter(p.index), text.NewStemmer(p.language)
	}
}

// words reads a word. In dialect 1, the words after it belong to the same operand, as in Redis's grammar: up to a stop word, or to a
// number that is not the second of them.
func (p *parser) words(s *scope) *Node {
	n := p.word(s)
	for count := 1; p.dialect == 1 && n != nil; count++ {
		if p.token.kind != wordToken && (p.token.kind != numberToken || count > 1) {
			break
		}
		if p.splitter.IsStopWord(text.Fold(unescape(p.token.text), false)) {
			break
		}
		n = p.join(And, n, p.word(s))
	}
	return n
}

// word reads a word, a number or a parameter. The value of a parameter is one word, and is never dropped as a stop word.
func (p *parser) word(s *scope) *Node {
	p.prepareText()
	t := p.token
	word := text.Fold(p.value("a word"), false)
	if t.kind != paramToken && p.splitter.IsStopWord(word) {
		p.need(s, schema.Text)
		return nil
	}
	n := p.exactWord(s, t, word)
	if n.Kind == Word && t.kind != numberToken && s.stemmed && !p.options.Verbatim {
		n.Stem = p.stemmer.Stem(word)
	}
	return n
}

// exactWord returns the node of a folded word without its stem.
func (p *parser) exactWord(s *scope, at token, word string) *Node {
	if word == "" && s.name.kind != noToken && len(s.text) > 0 && !s.empty {
		p.fail(noEmptyValues, at, "the field lacks this option")
	}
	n := p.node(Word)
	n.Text = word
	return p.inText(s, n)
}

// phrase reads a quoted text. It is split like a document, so its stop words are dropped and leave no gap.
func (p *parser) phrase(s *scope) *Node {
	p.prepareText()
	t := p.advance()
	if t.text == "" {
		return p.exactWord(s, t, "")
	}
	var words []*Node
	for _, word := range p.splitter.Words(&schema.Field{}, []byte(t.text)) {
		if words = append(words, p.exactWord(s, t, string(word))); p.err != nil {
			break
		}
	}
	switch len(words) {
	case 0:
		// To drop the phrase like a stop word would make a test for equality match everything. Redis OM explains this error to its user.
		if p.dialect == 1 {
			p.fail(syntaxError, t, "the phrase has no word other than stop words")
		}
		p.need(s, schema.Text)
		return p.node(None)
	case 1:
		return words[0]
	}
	n := p.node(And, words...)
	n.Slop, n.InOrder, n.phrase = 0, true, true
	return n
}

// part reads a part of a word or a tag, with its stars.
func (p *parser) part(caseSensitive bool) *Node {
	t := p.advance()
	n := p.node(t.part)
	n.Text = p.checkedPart(t, text.Fold(unescape(p.literal(t)), caseSensitive))
	return n
}

// fuzzy reads a word between one, two or three pairs of %.
func (p *parser) fuzzy() *Node {
	n := p.node(Fuzzy)
	for n.Edits < text.MaxEdits && p.accept('%') {
		n.Edits++
	}
	t := p.token
	n.Text = p.checkedPart(t, text.Fold(p.value("a word"), false))
	for range n.Edits {
		p.expect('%', "'%'")
	}
	return n
}

// checkedPart returns a folded word that is to be compared with parts of others. It fails if an index may not hold so long a part.
func (p *parser) checkedPart(at token, word string) string {
	if word == "" || len(word) > text.MaxPart {
		p.fail(syntaxError, at, "a word with * or %% must have 1 to %d bytes", text.MaxPart)
	}
	return word
}

// tags reads the tags after an opening brace, and the closing one.
func (p *parser) tags(f *schema.Field) *Node {
	n := p.tag(f)
	for p.accept('|') {
		n = p.join(Or, n, p.tag(f))
	}
	p.expect('}', "'|' or '}'; punctuation in a tag needs a backslash")
	return n
}

// tag reads one tag. If it has several words, one space joins them.
func (p *parser) tag(f *schema.Field) *Node {
	if p.token.kind == partToken {
		return p.part(f.CaseSensitive)
	}
	first := p.token
	var tag strings.Builder
	tag.WriteString(p.value("a tag"))
	for p.token.isValue() {
		tag.WriteByte(' ')
		tag.WriteString(p.value("a tag"))
	}
	if tag.Len() == 0 && f.Type == schema.Tag && !f.IndexEmpty {
		p.fail(noEmptyValues, first, "the field lacks this option")
	}
	n := p.node(Word)
	n.Text = text.Fold(tag.String(), f.CaseSensitive)
	return n
}
