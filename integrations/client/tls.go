package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// PEMFile is a file that the user has named in a setting. Name is empty if it is not set.
type PEMFile struct {
	Setting, Name string
}

// LoadTLS builds the value for Options.TLS. Without `ca`, it trusts the system's authorities. Errors name the setting.
func LoadTLS(read func(name string) (string, error), ca, cert, key PEMFile) (*tls.Config, error) {
	config := &tls.Config{}
	if ca.Name != "" {
		text, err := read(ca.Name)
		if err != nil {
			return nil, fmt.Errorf("%s: cannot read the file: %w", ca.Setting, err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM([]byte(text)) {
			return nil, fmt.Errorf("%s: %s has no certificate in PEM format", ca.Setting, ca.Name)
		}
	}
	if (cert.Name == "") != (key.Name == "") {
		return nil, fmt.Errorf("%s and %s: set both or neither", cert.Setting, key.Setting)
	}
	if cert.Name != "" {
		certText, certErr := read(cert.Name)
		keyText, keyErr := read(key.Name)
		pair, err := tls.X509KeyPair([]byte(certText), []byte(keyText))
		if err = cmp.Or(certErr, keyErr, err); err != nil {
			return nil, fmt.Errorf("%s and %s: expected the names of two PEM files: %w", cert.Setting, key.Setting, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// ExplainExpiry adds the remedy to the error of an expired certificate, and leaves out the current time, which would make each
// repetition look like a new error.
func ExplainExpiry(err error) error {
	// A certificate that is not valid yet has the same reason.
	if bad, ok := errors.AsType[x509.CertificateInvalidError](err); ok && bad.Reason == x509.Expired && time.Now().After(bad.Cert.NotAfter) {
		return &tls.CertificateVerificationError{Err: fmt.Errorf("it expired at %s; run `metadctl cluster renew`", bad.Cert.NotAfter.Format(time.RFC3339))}
	}
	return err
}
