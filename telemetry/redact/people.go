package redact

import (
	"unicode"
	"unicode/utf8"
)

// personalParts mark every name that contains one of them as that of a person's name or address.
const personalParts = `firstname lastname fullname givenname familyname middlename surname forename maidenname birthname
	legalname realname displayname nickname preferredname holdername cardholder accountholder nameoncard
	customername contactname recipientname billingname shippingname patientname employeename guestname passengername
	vorname nachname
	streetaddress streetname streetnumber addressline housenumber postalcode postcode zipcode
	homeaddress billingaddress shippingaddress deliveryaddress mailingaddress postaladdress formattedaddress
	hausnummer postleitzahl placeofbirth birthplace birthday`

// personalNames do so as the whole name, or as its last word.
const personalNames = `fname lname prenom apellido apellidos cognome achternaam voornaam dob
	address1 address2 address3 street1 street2 strasse anschrift plz`

// postalNames are also ordinary words in the messages of programs.
const postalNames = `address addresses addr adresse street city town locality zip line1 line2 line3`

// maxPersonWords is the number of words of the longest name that is taken for a person's.
const maxPersonWords = 5

// couldBePerson reports whether a value has the form of a person's name: a few words of letters, of which the first and
// the last are not in lower case.
func couldBePerson(value []byte) bool {
	words, inWord := 0, false
	var first, last rune // initials
	for len(value) > 0 {
		c, size := utf8.DecodeRune(value)
		value = value[size:]
		switch {
		case c == ' ', c == ',':
			inWord = false
		case unicode.IsLetter(c) && !inWord:
			if words == 0 {
				first = c
			}
			last, inWord = c, true
			words++
		case unicode.IsLetter(c), unicode.IsMark(c), c == '-', c == '.', c == '\'', c == '’':
		default:
			return false
		}
	}
	return words >= 2 && words <= maxPersonWords && !unicode.IsLower(first) && !unicode.IsLower(last)
}
