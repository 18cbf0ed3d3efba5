package provider

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v2"

	"metad/integrations/provider/plain"
)

// Four attributes can set boot files: as text or in base64, and each also write-only (_wo). The state has a checksum of each file,
// to detect drift.

const checksumsAttributeName = "boot_files_sha256"

var (
	bootFileNames      = []string{"user-data", "vendor-data", "meta-data", "network-config", "network_data.json"}
	bootFileAttributes = []string{"boot_files", "boot_files_base64", "boot_files_wo", "boot_files_base64_wo"}
)

// bootFiles has the files of all four attributes of one configuration.
type bootFiles struct {
	byName map[string]bootFile
	// hasUnknownAttribute is set if a whole attribute is unknown in the plan. There may then be more files than byName has.
	hasUnknownAttribute bool
}

type bootFile struct {
	content              []byte
	isKnown, isWriteOnly bool
}

// bootFilesOf validates and decodes the files of a configuration, and skips null ones. Its errors never quote a file's content.
func bootFilesOf(config object) (bootFiles, error) {
	files := bootFiles{byName: map[string]bootFile{}}
	for _, attribute := range bootFileAttributes {
		files.hasUnknownAttribute = files.hasUnknownAttribute || config[attribute] == plain.Unknown{}
		for name, value := range asObject(config[attribute]) {
			if !slices.Contains(bootFileNames, name) {
				return files, fmt.Errorf("%s: %q is not a boot file; expected one of %s", attribute, name, strings.Join(bootFileNames, ", "))
			}
			if value == nil {
				continue
			}
			if _, isRepeated := files.byName[name]; isRepeated {
				return files, fmt.Errorf("%s: %s is also set in another boot_files attribute; set it in only one", attribute, name)
			}
			file := bootFile{content: []byte(asString(value)), isKnown: plain.IsKnown(value), isWriteOnly: strings.HasSuffix(attribute, "_wo")}
			if strings.Contains(attribute, "base64") {
				var err error
				if file.content, err = base64.StdEncoding.DecodeString(asString(value)); err != nil {
					return files, fmt.Errorf("%s: %s is not standard base64, with padding", attribute, name)
				}
			}
			files.byName[name] = file
		}
	}
	return files, nil
}

// checkNoIgnoredFile refuses an update if `ignore_changes` covers a file whose content is not in the state. In the plan, such a
// file looks removed, so the update would delete it.
func checkNoIgnoredFile(plan, config, prior object) error {
	files, err := bootFilesOf(config)
	planned, present := asObject(plan[checksumsAttributeName]), asObject(prior[checksumsAttributeName])
	for _, name := range slices.Sorted(maps.Keys(files.byName)) {
		if planned[name] == nil && (files.byName[name].isWriteOnly || present[name] != nil) {
			return fmt.Errorf("ignore_changes can't keep %s, because the state has only its checksum. Nothing was written. Remove the file's attribute from ignore_changes", name)
		}
	}
	return err
}

// normalizeTextFiles leaves out a file that is null.
func normalizeTextFiles(value any, _ object) (any, error) {
	files := maps.Clone(asObject(value))
	maps.DeleteFunc(files, func(_ string, text any) bool { return text == nil })
	return files, nil
}

func checksumOf(content []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(content))
}

func (f bootFiles) checksums() object {
	checksums := object{}
	for name, file := range f.byName {
		checksums[name] = checksumOf(file.content)
	}
	return checksums
}

func (f bootFiles) areKnown() bool {
	for _, file := range f.byName {
		if !file.isKnown {
			return false
		}
	}
	return !f.hasUnknownAttribute
}

// plannedChecksums returns the checksums for the plan. The checksum of a changed write-only file stays unknown, because the file
// may come from an ephemeral value, which can differ in the apply.
func (f bootFiles) plannedChecksums(prior object) any {
	if !f.areKnown() {
		return plain.Unknown{}
	}
	checksums := f.checksums()
	for name, file := range f.byName {
		if file.isWriteOnly && checksums[name] != prior[name] {
			checksums[name] = plain.Unknown{}
		}
	}
	return checksums
}

// mayChangeInstanceID tells whether writing these files may change the host's instance id. A node takes the id from meta-data
// whenever files are written.
func (f bootFiles) mayChangeInstanceID(instanceID string, prior object) bool {
	metaData, hasMetaData := f.byName["meta-data"]
	if f.hasUnknownAttribute || (hasMetaData && !metaData.isKnown) {
		return true
	}
	if !bytes.Contains(metaData.content, []byte("instance-id")) || (f.areKnown() && reflect.DeepEqual(f.checksums(), prior)) {
		return false
	}
	var parsed struct {
		InstanceID string `yaml:"instance-id"`
	}
	return yaml.Unmarshal(metaData.content, &parsed) != nil || parsed.InstanceID != instanceID
}

// document returns the member `cloudInit` of a host or a profile in the API.
func (f bootFiles) document() object {
	document := object{}
	for name, file := range f.byName {
		document[name] = object{"base64": base64.StdEncoding.EncodeToString(file.content)}
	}
	return document
}
