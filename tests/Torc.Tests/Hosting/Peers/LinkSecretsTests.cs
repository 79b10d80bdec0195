using Torc.Hosting.Peers;
using Torc.Node.Cluster.Links;

namespace Torc.Tests.Hosting.Peers;

public sealed class LinkSecretsTests
{
    [Fact]
    public void After_a_refusal_the_next_secret_is_tried_for_that_address_only()
    {
        IReadOnlyList<string> known = ["new", "old"];
        var secrets = new LinkSecrets(() => known);
        secrets.For("a:1").Count.ShouldBe(2);
        CurrentSecret(secrets, "a:1").ShouldBe("new");
        secrets.TryNext("a:1").ShouldBeTrue();
        CurrentSecret(secrets, "a:1").ShouldBe("old");
        CurrentSecret(secrets, "b:1").ShouldBe("new");
        CurrentSecret(secrets, "").ShouldBe("new");
        secrets.TryNext("a:1").ShouldBeFalse("both were tried");
        CurrentSecret(secrets, "a:1").ShouldBe("new");

        known = [];
        secrets.For("a:1").ShouldBeEmpty();
        known = ["one"];
        secrets.TryNext("a:1").ShouldBeFalse();
    }

    /// <summary>
    /// Returns the text of the cluster secret that is tried first for an address. A secret does not expose its text, so
    /// this signs a dummy handshake with it, and checks which known text verifies the signature (the proof).
    /// </summary>
    private static string CurrentSecret(LinkSecrets secrets, string address)
    {
        Span<byte> proof = stackalloc byte[ClusterSecret.ProofBytes];
        secrets.For(address)[0].Prove(byDialer: true, [1], [2], proof);
        foreach (string text in new[] { "new", "old" })
        {
            if (new ClusterSecret(text).Verify(byDialer: true, [1], [2], proof))
                return text;
        }
        return "none";
    }
}
