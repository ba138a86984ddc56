package main

import (
	"bytes"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"time"
)

// answerVMRequest serves a frame V [command, arguments...]: see actors/host/qemu/confined_requests.hpp.
func answerVMRequest(host *peer, parts [][]byte) error {
	return attempt(func() {
		switch fmt.Sprintf("%s/%d", parts[0], len(parts)-1) {
		case "list/1":
			host.write('D', listVariables(parseStore(parts[1]))...)
		case "patch/2":
			store := parseStore(parts[1])
			patchVariables(store, fromJSON[map[string]map[string]*shownVariable](parts[2]))
			host.write('D', store.image())
		case "set/6":
			store := parseStore(parts[1])
			store.set(rawVariable(string(parts[2]), string(parts[3]), parts[4], string(parts[5]), string(parts[6])))
			host.write('D', store.image())
		case "initialize/2":
			store, config := parseStore(parts[1]), fromJSON[map[string]string](parts[2])
			for _, key := range sortedKeys(config) {
				concerning(key, func() { store.set(initialVariable(key, config[key])) })
			}
			host.write('D', store.image())
		case "check/2":
			checkVMKeys(fromJSON[map[string]string](parts[1]), fromJSON[map[string]string](parts[2]))
			host.write('D')
		case "configure/3":
			setup := setupOf(fromJSON[[]string](parts[1]))
			setup.Arguments = append(setup.Arguments, fromJSON[[]string](parts[2])...)
			concerning("raw.qemu.conf", func() { setup.override(string(parts[3])) })
			host.write('D', setup.rendered())
		case "hook/5":
			h := &qemuHook{stage: string(parts[3]), setup: fromJSON[*qemuSetup](parts[4]), image: parts[5]}
			concerning("raw.qemu.scriptlet at the stage "+h.stage, func() { h.call(host, string(parts[1]), parts[2]) })
			host.write('D', h.setup.rendered(), string(h.image))
		default:
			os.Exit(badFrame)
		}
	})
}

func checkVMKeys(initial, raw map[string]string) {
	for _, key := range sortedKeys(initial) {
		concerning("Invalid value of "+key, func() { new(variableStore).set(initialVariable(key, initial[key])) })
	}
	concerning("Invalid value of raw.qemu.conf", func() { new(qemuSetup).override(raw["conf"]) })
	if source := raw["scriptlet"]; source != "" {
		concerning("Invalid value of raw.qemu.scriptlet", func() { checkQEMUScriptlet(source) })
	}
}

func sortedKeys[T any](all map[string]T) (keys []string) {
	for key := range all {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

var attributeNames = []string{"NON_VOLATILE", "BOOTSERVICE_ACCESS", "RUNTIME_ACCESS", "HARDWARE_ERROR_RECORD",
	"AUTHENTICATED_WRITE_ACCESS", "TIME_BASED_AUTHENTICATED_WRITE_ACCESS", "APPEND_WRITE", "ENHANCED_AUTHENTICATED_ACCESS"}

// shownVariable is a UEFI variable in the API.
type shownVariable struct {
	Data       any        `json:"data,omitempty"`
	Attributes []string   `json:"attributes"`
	Timestamp  *time.Time `json:"timestamp,omitempty"`
	Binary     []byte     `json:"binary"`
}

func (v *variable) shown() shownVariable {
	shown := shownVariable{Attributes: []string{}, Timestamp: v.timestamp(), Binary: v.data}
	for i, name := range attributeNames {
		if v.attributes>>i&1 != 0 {
			shown.Attributes = append(shown.Attributes, name)
		}
	}
	// A variable has `data` only if a client that writes it back gets the same bytes.
	_ = attempt(func() {
		format := codecOf(v.guid, v.name)
		if data := fromJSON[any]([]byte(toJSON(format.decode(&cursor{v.data})))); bytes.Equal(format.encode(data), v.data) {
			shown.Data = data
		}
	})
	return shown
}

func (shown shownVariable) variable(guid, name string) *variable {
	v := &variable{guid: vendorGUID(guid), name: name, data: shown.Binary}
	for _, attribute := range shown.Attributes {
		v.attributes |= 1 << indexIn(attributeNames, attribute)
	}
	if shown.Timestamp != nil {
		v.setTimestamp(*shown.Timestamp)
	}
	if shown.Data != nil || shown.Binary == nil {
		v.data = codecOf(v.guid, name).encode(shown.Data)
	}
	return v
}

// rawVariable takes the attributes and the Unix time as numbers in text, which may be empty.
func rawVariable(guid, name string, data []byte, attributes, timestamp string) *variable {
	v := &variable{guid: vendorGUID(guid), name: name, data: data, attributes: defaultAttributes}
	if attributes != "" {
		v.attributes = parseNumber(attributes)
	}
	if seconds := parseNumber(timestamp); seconds != 0 {
		v.setTimestamp(time.Unix(int64(seconds), 0))
	}
	return v
}

func listVariables(store *variableStore) (parts []string) {
	for _, v := range store.variables {
		seconds := ""
		if at := v.timestamp(); at != nil {
			seconds = strconv.FormatInt(at.Unix(), 10)
		}
		parts = append(parts, v.guid, v.name, string(v.data), strconv.FormatUint(v.attributes, 10), seconds, toJSON(v.shown()))
	}
	return parts
}

func patchVariables(store *variableStore, changes map[string]map[string]*shownVariable) {
	for _, guid := range sortedKeys(changes) {
		for _, name := range sortedKeys(changes[guid]) {
			concerning(fmt.Sprintf("UEFI variable %q", name), func() {
				store.remove(vendorGUID(guid), name)
				if shown := changes[guid][name]; shown != nil {
					store.set(shown.variable(guid, name))
				}
			})
		}
	}
}

// initialVariable returns the variable that a key initial.* of an instance defines.
func initialVariable(key, value string) *variable {
	words := strings.SplitN(key, ".", 4)
	if len(words) == 3 && words[1] == "secureboot" {
		return signatureDatabase(words[2], []byte(value))
	}
	require(len(words) == 4, "the key must end in GUID.NAME")
	if words[1] == "nvram" {
		return fromJSON[shownVariable]([]byte(value)).variable(words[2], words[3])
	}
	colon := strings.Index(value, ":")
	return rawVariable(words[2], words[3], fromBase64(value[colon+1:]), strings.TrimSuffix(value[:colon+1], ":"), "")
}

func signatureDatabase(name string, bundle []byte) *variable {
	v := &variable{guid: securityGUID, name: name, attributes: defaultAttributes | timeAuthenticated}
	indexIn([]string{"pk", "kek", "db", "dbx", "dbt", "mok"}, name)
	v.setTimestamp(time.Now())
	switch name {
	case "pk", "kek":
		v.guid, v.name = globalGUID, strings.ToUpper(name)
	case "mok":
		v = &variable{guid: shimGUID, name: "MokList", attributes: nonVolatile | bootServiceAccess}
	}
	count := 0
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		kind := fmt.Sprintf("sha%d", 8*len(block.Bytes))
		if block.Type == "CERTIFICATE" {
			var certificate struct{ Content, Algorithm, Signature asn1.RawValue }
			_, err := asn1.Unmarshal(block.Bytes, &certificate)
			require(err == nil, "a certificate is damaged")
			kind = "x509"
		} else {
			require(block.Type == "SIGNATURE" && (name == "db" || name == "dbx" || name == "mok"), "a PEM block of type %s is not allowed", block.Type)
		}
		v.data = append(v.data, signatureListBytes(kind, nil, joined(guidBytes(incusGUID), block.Bytes))...)
		count++
	}
	require(count != 0 && count == bytes.Count(bundle, []byte("-----BEGIN")), "the value is not valid PEM")
	require(name != "pk" || count == 1, "there can be only one platform key")
	return v
}
