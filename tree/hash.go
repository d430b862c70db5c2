package tree

import "math/bits"

// Each part of a digest has its own seed, so that equal bytes in different parts do not cancel out.
const (
	seedACL     uint64 = 0x9ae16a3b2f90404f
	seedPath    uint64 = 0xc949c7defeb1e5a3
	seedData    uint64 = 0x7b1f3a5d9e8c6421
	seedSession uint64 = 0xd6e8feb86659fd93
	seedMirror  uint64 = 0xa24baed4963ee407
	hashPrime1  uint64 = 0x9e3779b97f4a7c15
	hashPrime2  uint64 = 0xbf58476d1ce4e5b9
)

// mix folds a 128-bit product, in which every bit of a and b has an effect.
func mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a^hashPrime1, b^hashPrime2)
	return hi ^ lo ^ bits.RotateLeft64(a, 29)
}

// hashBytes is a simple 64-bit hash. It gives the same result on every machine and in every
// release, because servers compare digests. It does not resist attackers.
func hashBytes[T ~string | ~[]byte](seed uint64, s T) uint64 {
	whole := s
	h := mix(seed, uint64(len(s)))
	if len(s) >= 32 {
		// Four independent chains, because each product must wait for the previous one in its chain.
		a, b, c := h+hashPrime1, h+hashPrime2, h^hashPrime1
		for len(s) >= 32 {
			h, a = mix(h, word(s)), mix(a, word(s[8:]))
			b, c = mix(b, word(s[16:])), mix(c, word(s[24:]))
			s = s[32:]
		}
		h = mix(mix(h, a), mix(b, c))
	}
	for len(s) >= 8 {
		h = mix(h, word(s))
		s = s[8:]
	}
	if len(s) > 0 {
		h = mix(h, lastBytes(whole, len(s)))
	}
	return h
}

// lastBytes returns the last n bytes of s, fewer than eight, as a little-endian number.
func lastBytes[T ~string | ~[]byte](s T, n int) uint64 {
	if len(s) >= 8 {
		return word(s[len(s)-8:]) >> (64 - 8*n)
	}
	number := uint64(0)
	for i := n - 1; i >= 0; i-- {
		number = number<<8 | uint64(s[i])
	}
	return number
}

func word[T ~string | ~[]byte](s T) uint64 {
	_ = s[7]
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
		uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}
