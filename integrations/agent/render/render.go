// Package render runs confd's templates.
package render

import (
	"bytes"
	"fmt"
	"text/template"
)

// MaxBytes is the maximum size of a result.
const MaxBytes = 64 << 20

// Check finds syntax errors and unknown functions.
func Check(name, text string) error {
	_, err := parse(name, text, functions(nil, nil))
	return err
}

// Render returns the whole result, or an error. It records the results of `fileExists` in fileChecks.
func Render(name, text string, store Store, fileChecks FileChecks) ([]byte, error) {
	return execute(name, text, functions(store, fileChecks))
}

func execute(name, text string, functions template.FuncMap) ([]byte, error) {
	parsed, err := parse(name, text, functions)
	if err != nil {
		return nil, err
	}
	var result limitedBuffer
	if err := parsed.Execute(&result, nil); err != nil {
		return nil, err
	}
	return result.buffer.Bytes(), nil
}

func parse(name, text string, functions template.FuncMap) (*template.Template, error) {
	return template.New(name).Funcs(functions).Parse(text)
}

type limitedBuffer struct {
	buffer bytes.Buffer
}

func (b *limitedBuffer) Write(part []byte) (int, error) {
	if b.buffer.Len()+len(part) > MaxBytes {
		return 0, fmt.Errorf("the rendered file is larger than %d MiB", MaxBytes>>20)
	}
	return b.buffer.Write(part)
}
