package main

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode/utf16"
)

// The variable store of EDK II, as OVMF keeps it in flash. A guest can write any bytes there, which
// is why this confined process parses it.

// rejection is the panic with which the parsers and encoders for VMs report invalid input.
type rejection struct{ error }

func require(holds bool, format string, values ...any) {
	if !holds {
		panic(rejection{fmt.Errorf(format, values...)})
	}
}

// attempt runs work, and returns its rejection.
func attempt(work func()) (err error) {
	defer func() {
		if thrown := recover(); thrown != nil {
			rejected, ok := thrown.(rejection)
			if !ok {
				panic(thrown)
			}
			err = rejected.error
		}
	}()
	work()
	return nil
}

// concerning runs work, and names the subject in its rejection.
func concerning(subject string, work func()) {
	err := attempt(work)
	require(err == nil, "%s: %w", subject, err)
}

// cursor reads little-endian fields.
type cursor struct{ rest []byte }

func (c *cursor) take(size uint64) []byte {
	require(size <= uint64(len(c.rest)), "the data is truncated")
	taken := c.rest[:size:size]
	c.rest = c.rest[size:]
	return taken
}

func (c *cursor) all() []byte { return c.take(uint64(len(c.rest))) }

func (c *cursor) number(size uint64) uint64 {
	var padded [8]byte
	copy(padded[:], c.take(size))
	return binary.LittleEndian.Uint64(padded[:])
}

func (c *cursor) guid() string {
	return fmt.Sprintf("%08x-%04x-%04x-%x-%x", c.number(4), c.number(2), c.number(2), c.take(2), c.take(6))
}

func (c *cursor) wideText() string {
	var units []uint16
	for unit := c.number(2); unit != 0; unit = c.number(2) {
		units = append(units, uint16(unit))
	}
	return string(utf16.Decode(units))
}

func joined(parts ...[]byte) []byte { return bytes.Join(parts, nil) }

func numberBytes[N int | uint64](value N, size uint64) []byte {
	require(uint64(value)>>(8*size) == 0, "%d does not fit into %d bytes", value, size)
	return binary.LittleEndian.AppendUint64(nil, uint64(value))[:size]
}

var guidPattern = regexp.MustCompile(`^(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func guidBytes(text string) []byte {
	require(guidPattern.MatchString(text), "%q is not a GUID", text)
	b, _ := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	return append([]byte{b[3], b[2], b[1], b[0], b[5], b[4], b[7], b[6]}, b[8:]...)
}

func wideBytes(text string) (encoded []byte) {
	require(!strings.Contains(text, "\x00"), "%q contains a null character", text)
	for _, unit := range utf16.Encode([]rune(text + "\x00")) {
		encoded = binary.LittleEndian.AppendUint16(encoded, unit)
	}
	return encoded
}

const (
	nonVolatile       = 0x01
	bootServiceAccess = 0x02
	defaultAttributes = 0x07
	timeAuthenticated = 0x20

	variableMark       = 0x55aa
	stateAdded         = 0x3f
	stateBeingReplaced = 0x3e // valid until the replacement is complete
	variableHeadBytes  = 60
	storeHeadBytes     = 28
	authenticatedStore = "aaf32c78-947b-439a-a180-2e144ec37792"
)

type variable struct {
	guid, name        string
	attributes        uint64
	counter, keyIndex uint64
	stamp             [16]byte // EFI_TIME
	data              []byte
}

func (v *variable) timestamp() *time.Time {
	year, b := int(binary.LittleEndian.Uint16(v.stamp[:])), v.stamp
	at := time.Date(year, time.Month(b[2]), int(b[3]), int(b[4]), int(b[5]), int(b[6]), 0, time.UTC)
	if at.Year() < 1900 || at.Year() > 9999 {
		return nil
	}
	return &at
}

func (v *variable) setTimestamp(at time.Time) {
	at = at.UTC()
	require(v.attributes&timeAuthenticated != 0, "a timestamp needs the attribute TIME_BASED_AUTHENTICATED_WRITE_ACCESS")
	require(at.Year() >= 1900 && at.Year() <= 9999, "the timestamp must be in the years 1900 to 9999")
	copy(v.stamp[:], append(numberBytes(at.Year(), 2), byte(at.Month()), byte(at.Day()), byte(at.Hour()), byte(at.Minute()), byte(at.Second())))
}

type variableStore struct {
	before, after []byte // the rest of the flash image
	capacity      int
	variables     []*variable
}

func parseStore(image []byte) *variableStore {
	s := &variableStore{}
	concerning("the NVRAM is damaged, and needs the repair action rebuild-nvram", func() {
		c := &cursor{image}
		require(string(c.take(48)[40:44]) == "_FVH", "it is no firmware volume")
		length := c.number(2)
		c = &cursor{image}
		s.before = c.take(length + storeHeadBytes)
		head := &cursor{s.before[length:]}
		require(head.guid() == authenticatedStore, "its format is unknown")
		area := c.take(head.number(4) - storeHeadBytes)
		s.capacity, s.after = len(area), c.rest
		s.readVariables(&cursor{area})
	})
	return s
}

func (s *variableStore) readVariables(c *cursor) {
	for len(c.rest) >= variableHeadBytes && c.number(2) == variableMark {
		state := c.take(2)[0]
		v := &variable{attributes: c.number(4), counter: c.number(8)}
		copy(v.stamp[:], c.take(16))
		v.keyIndex = c.number(4)
		nameBytes, dataBytes := c.number(4), c.number(4)
		v.guid = c.guid()
		if state == 0xff { // the firmware was interrupted while it wrote this header
			continue
		}
		name := &cursor{c.take(nameBytes)}
		v.data = c.take(dataBytes)
		c.take(-(nameBytes + dataBytes) % 4)
		if state != stateAdded && state != stateBeingReplaced {
			continue
		}
		if v.name = name.wideText(); state == stateAdded || s.find(v.guid, v.name) == nil {
			s.remove(v.guid, v.name)
			s.variables = append(s.variables, v)
		}
	}
}

func (s *variableStore) find(guid, name string) *variable {
	for _, v := range s.variables {
		if v.name == name && v.guid == guid {
			return v
		}
	}
	return nil
}

func (s *variableStore) remove(guid, name string) {
	for i, v := range s.variables {
		if v.name == name && v.guid == guid {
			s.variables = append(s.variables[:i], s.variables[i+1:]...)
			return
		}
	}
}

// set adds or replaces a variable. As in UEFI, an empty value deletes the variable.
func (s *variableStore) set(v *variable) {
	require(v.attributes&nonVolatile != 0, "the NVRAM stores only variables with the attribute NON_VOLATILE")
	require(v.attributes>>len(attributeNames) == 0, "the attributes %#x are unknown", v.attributes)
	require(v.name != "", "the variable has no name")
	s.remove(v.guid, v.name)
	if len(v.data) != 0 {
		s.variables = append(s.variables, v)
	}
}

func (s *variableStore) image() string {
	erased := func(size int) []byte { return bytes.Repeat([]byte{0xff}, size) }
	var area []byte
	for _, v := range s.variables {
		name := wideBytes(v.name)
		area = append(area, joined(numberBytes(variableMark, 2), []byte{stateAdded, 0}, numberBytes(v.attributes, 4),
			numberBytes(v.counter, 8), v.stamp[:], numberBytes(v.keyIndex, 4), numberBytes(len(name), 4),
			numberBytes(len(v.data), 4), guidBytes(v.guid), name, v.data, erased(-(len(name)+len(v.data))&3))...)
	}
	require(len(area) <= s.capacity, "the variables need %d bytes, but the NVRAM has %d: delete some", len(area), s.capacity)
	return string(joined(s.before, area, erased(s.capacity-len(area)), s.after))
}
