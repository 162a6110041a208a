package firewall

import (
	"time"

	"sluice/proxy/reject"
	"sluice/telemetry"
)

// rejections has the response for each reason.
var rejections = [...]reject.Rejection{
	Attack:      {Code: reject.Blocked},
	WrongCoding: {Code: reject.Blocked, Detail: "The request body is not what its Content-Encoding says."},
	TooLarge:    {Code: reject.BodyTooLarge},
	Overload:    {Code: reject.NotInspected, Retry: time.Second},
	Withheld:    {Code: reject.Withheld},
}

// Response returns the rejection as the client gets it.
func (r *Rejection) Response() *reject.Rejection {
	rej := rejections[r.Reason]
	if r.Reason == TooLarge {
		rej = *reject.BodyOver(telemetry.InspectedBodySetting, int64(r.Limit))
	}
	rej.NotRPC = r.NotRPC
	return &rej
}
