package webpage

import (
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func (v *visit) exists(c *client.Client, path string) bool {
	v.Helper()
	_, found, err := c.Exists(v.Context(), path)
	require.NoError(v, err)
	return found
}

// deleteSubtree goes up by the breadcrumbs, and deletes a subtree to which another client adds a node during the confirmation.
func deleteSubtree(page *visit, session *client.Client) {
	page.Helper()
	for i := range 12 {
		page.create(session, fmt.Sprint("/batch/jobs/job-", 10+i), "0123456789", client.CreateOptions{Parents: true})
	}
	page.create(session, "/batch/jobs/job-10/lock", "", client.CreateOptions{Mode: client.ModeEphemeral})
	page.open("#/tree/batch/jobs/job-11")
	page.awaitText("0123456789")
	page.act(`[...document.querySelectorAll('.crumbs a')].at(-1)`, "e.click()")
	page.awaitText("12 children")

	page.click("Delete")
	page.awaitText("Delete 14 znodes?")
	page.awaitText("This removes 120 B of data")
	page.awaitText("1 ephemeral znode")
	page.awaitText("/batch/jobs/job-10/lock")
	page.screenshot("delete", 1280, 640, "light")
	page.screenshot("delete-phone", 390, 844, "dark")
	page.key("Enter") // without the number
	if page.run(`document.querySelector('#remove').open`) != true {
		page.Error("a subtree needs no confirmation")
	}
	page.create(session, "/batch/jobs/job-12/<b>late", "", client.CreateOptions{})
	page.typeText("14")
	page.key("Enter")
	page.awaitText("the subtree has changed")
	if !page.exists(session, "/batch/jobs/job-21") {
		page.Error("a part of the subtree was deleted")
	}

	page.click("Delete")
	page.awaitText("/batch/jobs/job-12/<b>late")
	page.typeText("15")
	page.key("Enter")
	page.awaitText("In /") // /batch has no child left
	if page.exists(session, "/batch/jobs") || !page.exists(session, "/batch") {
		page.Error("the page has not deleted exactly the subtree")
	}
}

// editACL restricts a node to the user Ann, who is logged in, while another client changes its ACL, too.
func editACL(page *visit, session *client.Client) {
	page.Helper()
	page.create(session, "/payroll", "figures", client.CreateOptions{})
	closeToOthers := func() {
		page.Helper()
		page.click("Edit ACL")
		page.run(`document.querySelectorAll('.entry:first-child :checked:not(option, [value=r])').forEach(box => box.click())`)
		page.click("Save")
		page.awaitText("No entry has the permission admin")
		page.act(element("#permit [value=cancel]"), "e.click()")
		page.click("Add an entry")
		page.screenshot("acl", 1280, 560, "light")
		page.screenshot("acl-phone", 390, 844, "dark")
		page.click("Save")
		page.awaitText("− world:anyone:cdrwa")
		page.awaitText("+ world:anyone:r")
		page.screenshot("acl-confirmation", 1280, 560, "dark")
		page.click("Change the ACL")
	}
	page.open("#/tree/payroll")
	page.awaitText("figures")
	_, err := session.SetACL(page.Context(), "/payroll", client.OpenACL(), client.AnyVersion)
	require.NoError(page, err)
	closeToOthers()
	page.awaitText("Another client has changed this ACL")
	page.click("Cancel")
	page.awaitText("1 of the ACL")
	closeToOthers()
	page.awaitText("2 of the ACL")
	processes.Eventually(page, "others can only read the node", func() bool {
		acl, _, err := session.GetACL(page.Context(), "/payroll")
		return err == nil && fmt.Sprint(acl) == "[world:anyone:r digest:ann:x:cdrwa]"
	})
}
