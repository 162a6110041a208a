package h2

import "encoding/binary"

// frameType is the type of a frame (RFC 9113 §6).
type frameType uint8

const (
	frameData frameType = iota
	frameHeaders
	framePriority
	frameReset
	frameSettings
	framePushPromise
	framePing
	frameGoAway
	frameWindowUpdate
	frameContinuation
)

const (
	flagAck        = 0x1 // SETTINGS, PING
	flagEndStream  = 0x1 // DATA, HEADERS
	flagEndHeaders = 0x4
	flagPadded     = 0x8
	flagPriority   = 0x20
)

const (
	headerBytes   = 9       // a frame's header
	maxFrameBytes = 1 << 14 // the largest payload that this server accepts (SETTINGS_MAX_FRAME_SIZE)
	maxWindow     = 1<<31 - 1
)

// frameHeader is the beginning of a frame.
type frameHeader struct {
	length int
	kind   frameType
	flags  uint8
	stream uint32
}

func (h frameHeader) has(flag uint8) bool { return h.flags&flag != 0 }

// parseFrameHeader reads the first headerBytes of b.
func parseFrameHeader(b []byte) frameHeader {
	_ = b[headerBytes-1]
	return frameHeader{
		length: int(b[0])<<16 | int(b[1])<<8 | int(b[2]),
		kind:   frameType(b[3]),
		flags:  b[4],
		stream: binary.BigEndian.Uint32(b[5:]) & maxWindow, // the highest bit is reserved
	}
}

func appendFrameHeader(b []byte, length int, kind frameType, flags uint8, stream uint32) []byte {
	b = append(b, byte(length>>16), byte(length>>8), byte(length), byte(kind), flags)
	return binary.BigEndian.AppendUint32(b, stream)
}

// errorCode is a reason for the end of a stream or connection (RFC 9113 §7).
type errorCode uint32

const (
	codeNone            errorCode = 0x0
	codeProtocol        errorCode = 0x1
	codeInternal        errorCode = 0x2
	codeFlowControl     errorCode = 0x3
	codeStreamClosed    errorCode = 0x5
	codeFrameSize       errorCode = 0x6
	codeRefusedStream   errorCode = 0x7
	codeCancel          errorCode = 0x8
	codeCompression     errorCode = 0x9
	codeEnhanceYourCalm errorCode = 0xb
)

// connError ends a connection, because the client breaks the protocol or asks for too much.
type connError struct {
	code   errorCode
	reason string // for the client's developers; quotes no input
}

func (e *connError) Error() string { return "http/2: " + e.reason }

func violation(reason string) error { return &connError{codeProtocol, reason} }

func wrongSize(reason string) error { return &connError{codeFrameSize, reason} }

// payloadOf returns the payload without the padding (RFC 9113 §6.1).
func payloadOf(h frameHeader, p []byte) ([]byte, error) {
	if !h.has(flagPadded) {
		return p, nil
	}
	if len(p) == 0 {
		return nil, wrongSize("a padded frame has no length of its padding")
	}
	padding := int(p[0])
	p = p[1:]
	if padding > len(p) {
		return nil, violation("the padding is longer than its frame")
	}
	return p[:len(p)-padding], nil
}

// Settings (RFC 9113 §6.5.2).
const (
	settingHeaderTableSize   = 0x1
	settingEnablePush        = 0x2
	settingMaxStreams        = 0x3
	settingInitialWindow     = 0x4
	settingMaxFrameSize      = 0x5
	settingMaxHeaderListSize = 0x6
)

func appendSetting(b []byte, id uint16, value uint32) []byte {
	b = binary.BigEndian.AppendUint16(b, id)
	return binary.BigEndian.AppendUint32(b, value)
}
