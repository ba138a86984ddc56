package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// qemuSection is a section of the file that QEMU reads with -readconfig.
type qemuSection struct {
	Name    string            `json:"name"`
	Comment string            `json:"comment"`
	Entries map[string]string `json:"entries"`
}

// qemuSetup is the part of QEMU's configuration that raw.qemu.conf and scriptlets can change.
type qemuSetup struct {
	Arguments []string       `json:"arguments"`
	Sections  []*qemuSection `json:"sections"`
	File      string         `json:"file"`
}

// sectionOptions gives the section for an option of QEMU, and the key of its first value.
var sectionOptions = map[string][2]string{
	"-machine": {"machine", "type"}, "-m": {"memory", "size"}, "-smp": {"smp-opts", "cpus"},
	"-device": {"device", "driver"}, "-object": {"object", "qom-type"}, "-rtc": {"rtc", ""},
}

// deviceNames gives Incus's section names by driver, so that overrides for Incus apply.
var deviceNames = map[string]string{
	"virtio-vga": "qemu_gpu", "VGA": "qemu_gpu", "virtio-balloon-pci": "qemu_balloon", "virtio-rng-pci": "dev-qemu_rng",
	"virtio-tablet-pci": "qemu_tablet", "usb-tablet": "qemu_tablet", "virtio-iommu-pci": "qemu_iommu", "vmgenid": "vmgenid0",
	"virtio-serial-pci": "dev-qemu_serial", "virtio-scsi-pci": "qemu_scsi", "qemu-xhci": "qemu_usb",
}

// controllerIDs restores the ids by which muster addresses controllers in a running VM.
var controllerIDs = strings.NewReplacer(`"dev-qemu_serial"`, `"serial"`, `"dev-qemu_serial.`, `"serial.`,
	`"qemu_scsi"`, `"scsi"`, `"qemu_scsi.`, `"scsi.`, `"qemu_usb"`, `"usb"`, `"qemu_usb.`, `"usb.`)

var globalPattern = regexp.MustCompile(`^([\w-]+)\.(\w+)=(\w+)$`)

// setupOf moves the hardware from muster's generated command line into sections.
func setupOf(words []string) *qemuSetup {
	s := &qemuSetup{}
	for i := 0; i < len(words); i++ {
		if i+1 < len(words) && s.addOption(words[i], words[i+1]) {
			i++
		} else {
			s.Arguments = append(s.Arguments, words[i])
		}
	}
	return s
}

func (s *qemuSetup) addOption(option, values string) bool {
	if m := globalPattern.FindStringSubmatch(values); option == "-global" && m != nil {
		s.section("global", len(s.Sections)).Entries = map[string]string{"driver": m[1], "property": m[2], "value": m[3]}
		return true
	}
	known, isKnown := sectionOptions[option]
	if !isKnown {
		return false
	}
	name, entries := known[0], map[string]string{}
	for _, item := range strings.Split(values, ",") {
		key, value, hasKey := strings.Cut(item, "=")
		if !hasKey {
			key, value = known[1], item
		}
		entries[key] = value
	}
	for _, id := range []string{deviceNames[entries["driver"]], entries["id"], entries["driver"]} {
		if id != "" {
			name += ` "` + id + `"`
			break
		}
	}
	delete(entries, "id")
	for key, value := range entries {
		s.section(name, 0).Entries[key] = value
	}
	return true
}

// section returns one of the sections of that name, or a new section if there are too few.
func (s *qemuSetup) section(name string, index int) *qemuSection {
	for _, one := range s.Sections {
		if one.Name == name {
			if index--; index < 0 {
				return one
			}
		}
	}
	s.Sections = append(s.Sections, &qemuSection{Name: name, Entries: map[string]string{}})
	return s.Sections[len(s.Sections)-1]
}

var (
	headingPattern = regexp.MustCompile(`^\[\s*([\w-]+(?: "[\w.-]+")?)\s*\](?:\[(\d{1,4})\])?$`)
	entryPattern   = regexp.MustCompile(`^([\w.-]+)\s*=\s*(?:"([^"\n]*)"|([^"\n]*))$`)
)

// override applies raw.qemu.conf.
func (s *qemuSetup) override(text string) {
	var current *qemuSection
	isRemoved := map[*qemuSection]bool{}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if m := headingPattern.FindStringSubmatch(line); m != nil {
			index, _ := strconv.Atoi(m[2]) // 0 without an index
			current = s.section(m[1], index)
			isRemoved[current] = true
			continue
		}
		m := entryPattern.FindStringSubmatch(line)
		require(m != nil && current != nil, `line %d must be [SECTION], or KEY = "VALUE" within a section`, i+1)
		isRemoved[current] = false
		if current.Entries[m[1]] = m[2] + m[3]; m[2]+m[3] == "" {
			delete(current.Entries, m[1])
		}
	}
	var kept []*qemuSection
	for _, one := range s.Sections {
		if !isRemoved[one] && len(one.Entries) != 0 {
			kept = append(kept, one)
		}
	}
	s.Sections = kept
}

// rendered returns the setup as JSON, with the text of the configuration file.
func (s *qemuSetup) rendered() string {
	var file strings.Builder
	for _, one := range s.Sections {
		require(one != nil && headingPattern.MatchString("["+one.Name+"]"), "QEMU's configuration has the invalid section %s", toJSON(one))
		fmt.Fprintf(&file, "[%s]\n", one.Name)
		for _, key := range sortedKeys(one.Entries) {
			line := key + ` = "` + one.Entries[key] + `"`
			require(entryPattern.MatchString(line), "QEMU's configuration has the invalid entry %s", line)
			fmt.Fprintln(&file, line)
		}
	}
	s.File = controllerIDs.Replace(file.String())
	return toJSON(s)
}
