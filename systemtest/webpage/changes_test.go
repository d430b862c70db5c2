package webpage

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func (v *visit) exists(c *client.Client, path string) bool {
	v.Helper()
	_, found, err := c.Exists(v.Context(), path)
	if err != nil {
		v.Fatal(err)
	}
	return found
}

// deleteSubtree goes up by the breadcrumbs, and deletes a subtree to which another client adds a node during the confirmation.
func deleteSubtree(v *visit, c *client.Client) {
	v.Helper()
	for i := range 12 {
		v.create(c, fmt.Sprint("/batch/jobs/job-", 10+i), "0123456789", client.CreateOptions{Parents: true})
	}
	v.create(c, "/batch/jobs/job-10/lock", "", client.CreateOptions{Mode: client.ModeEphemeral})
	v.open("#/tree/batch/jobs/job-11")
	v.sees("0123456789")
	v.run(`[...document.querySelectorAll('.crumbs a')].at(-1).click()`)
	v.sees("12 children")

	v.click("Delete")
	v.sees("Delete 14 znodes?")
	v.sees("This removes 120 B of data")
	v.sees("1 ephemeral znode")
	v.sees("/batch/jobs/job-10/lock")
	v.picture("delete", 1280, 640, "light")
	v.picture("delete-phone", 390, 844, "dark")
	v.key("Enter") // without the number
	if v.run(`document.querySelector('#remove').open`) != true {
		v.Error("a subtree needs no confirmation")
	}
	v.create(c, "/batch/jobs/job-12/<b>late", "", client.CreateOptions{})
	v.types("14")
	v.key("Enter")
	v.sees("the subtree has changed")
	if !v.exists(c, "/batch/jobs/job-21") {
		v.Error("a part of the subtree was deleted")
	}

	v.click("Delete")
	v.sees("/batch/jobs/job-12/<b>late")
	v.types("15")
	v.key("Enter")
	v.sees("In /") // /batch has no child left
	if v.exists(c, "/batch/jobs") || !v.exists(c, "/batch") {
		v.Error("the page has not deleted exactly the subtree")
	}
}

// editACL closes a node to all but Ann, who is logged in, while another client changes its ACL, too.
func editACL(v *visit, c *client.Client) {
	v.Helper()
	v.create(c, "/payroll", "figures", client.CreateOptions{})
	closeToOthers := func() {
		v.Helper()
		v.click("Edit ACL")
		v.run(`document.querySelectorAll('.entry:first-child :checked:not(option, [value=r])').forEach(box => box.click())`)
		v.click("Save")
		v.sees("No entry has the permission admin")
		v.run(`document.querySelector('#permit [value=cancel]').click()`)
		v.click("Add an entry")
		v.picture("acl", 1280, 560, "light")
		v.picture("acl-phone", 390, 844, "dark")
		v.click("Save")
		v.sees("− world:anyone:cdrwa")
		v.sees("+ world:anyone:r")
		v.picture("acl-confirmation", 1280, 560, "dark")
		v.click("Change the ACL")
	}
	v.open("#/tree/payroll")
	v.sees("figures")
	if _, err := c.SetACL(v.Context(), "/payroll", client.OpenACL(), client.AnyVersion); err != nil {
		v.Fatal(err)
	}
	closeToOthers()
	v.sees("Another client has changed this ACL")
	v.click("Cancel")
	v.sees("1 of the ACL")
	closeToOthers()
	v.sees("2 of the ACL")
	processes.Eventually(v, "others can only read the node", func() bool {
		acl, _, err := c.GetACL(v.Context(), "/payroll")
		return err == nil && fmt.Sprint(acl) == "[world:anyone:r digest:ann:x:cdrwa]"
	})
}
