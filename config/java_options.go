package config

import (
	"errors"
	"fmt"
	"strings"
)

// This file parses options as the JVM itself does: quotation marks in its variables, and files with further options.

// The variables that the JVM reads. The first two come before the command line, and the last one after it.
const (
	toolOptions     = "JAVA_TOOL_OPTIONS"
	launcherOptions = "JDK_JAVA_OPTIONS"
	lastOptions     = "_JAVA_OPTIONS"
)

func isJVMVariable(name string) bool {
	return name == toolOptions || name == launcherOptions || name == lastOptions
}

const (
	javaBlanks  = " \t\n\r\f\v"
	optionsFile = "-XX:VMOptionsFile="
)

var errOpenQuote = errors.New("a closing quotation mark is missing, so Java would not start")

// splitJavaOptions splits a variable of the JVM, or the file of -XX:VMOptionsFile. Blanks between quotation marks do
// not separate words.
func splitJavaOptions(text string) (words []string, err error) {
	var word strings.Builder
	var quote rune
	for _, c := range text + " " {
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '"' || c == '\'':
			quote = c
		case !strings.ContainsRune(javaBlanks, c):
			word.WriteRune(c)
		case word.Len() > 0:
			words = append(words, word.String())
			word.Reset()
		}
	}
	if quote != 0 {
		return nil, errOpenQuote
	}
	return words, nil
}

// splitArgumentFile splits the file of an argument @FILE into words. Such a file may have comments, and escapes inside
// quotation marks. A quoted string ends at the end of its line, unless a backslash continues it.
func splitArgumentFile(text string) (words []string) {
	var word strings.Builder
	var quote byte
	end := func() {
		if word.Len() > 0 {
			words = append(words, word.String())
		}
		word.Reset()
		quote = 0
	}
	for text != "" {
		c := text[0]
		text = text[1:]
		switch {
		case c == '\n' || c == '\r':
			end()
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0 && c == '\\' && strings.IndexAny(text, "\r\n") == 0:
			text = strings.TrimLeft(text, javaBlanks)
		case quote != 0 && c == '\\' && text != "":
			word.WriteByte(escaped(text[0], "nrtf", "\n\r\t\f"))
			text = text[1:]
		case quote != 0:
			word.WriteByte(c)
		case c == '"' || c == '\'':
			quote = c
		case c == '#': // Java drops a word that a comment interrupts
			word.Reset()
			_, text, _ = strings.Cut(text, "\n")
		case strings.IndexByte(javaBlanks, c) >= 0:
			end()
		default:
			word.WriteByte(c)
		}
	}
	end()
	return words
}

// escaped returns what a character after a backslash stands for.
func escaped(c byte, letters, meanings string) byte {
	if at := strings.IndexByte(letters, c); at >= 0 {
		return meanings[at]
	}
	return c
}

// optionsIn returns the options in the file that a word names, or nil if it names none. Java does not read an @FILE in such a file.
func (e *javaEnvironment) optionsIn(word string, inArgumentFile bool) (all []property, err error) {
	file, isOptions := strings.CutPrefix(word, optionsFile)
	if !isOptions {
		if inArgumentFile || !strings.HasPrefix(word, "@") || strings.HasPrefix(word, "@@") {
			return nil, nil
		}
		file = word[1:]
	}
	locate(e.zoocfg, []*string{&file})
	text, err := e.read(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read this file with Java's options: %w", err)
	}
	words := splitArgumentFile(string(text))
	if isOptions {
		if words, err = splitJavaOptions(string(text)); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	for _, word := range words {
		p := property{file: file}
		p.key, p.value, _ = strings.Cut(word, "=")
		all = append(all, p)
		if isOptions {
			continue
		}
		more, err := e.optionsIn(word, true)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return all, nil
}
