package remedy

// LastToServe says why a server must neither stop nor leave, although the others are a quorum.
const LastToServe = "it is the last server that serves clients, because the settings of the others omit required logins or access rules; " +
	"correct one of those servers first"
