using Torc.Node.Cluster.Links;
using Torc.Server.Hosting.Peers;

namespace Torc.Tests.Server.Hosting.Peers;

public sealed class LinkSecretsTests
{
    [Fact]
    public void A_refused_secret_gives_way_to_the_next_at_that_address_only()
    {
        IReadOnlyList<string> known = ["new", "old"];
        var secrets = new LinkSecrets(() => known);
        secrets.For("a:1").Count.ShouldBe(2);
        Proves(secrets, "a:1").ShouldBe("new");
        secrets.TryNext("a:1").ShouldBeTrue();
        Proves(secrets, "a:1").ShouldBe("old");
        Proves(secrets, "b:1").ShouldBe("new");
        Proves(secrets, "").ShouldBe("new");
        secrets.TryNext("a:1").ShouldBeFalse("both were tried");
        Proves(secrets, "a:1").ShouldBe("new");

        known = [];
        secrets.For("a:1").ShouldBeEmpty();
        known = ["one"];
        secrets.TryNext("a:1").ShouldBeFalse();
    }

    /// <summary>
    /// Returns the text of the secret that is tried first for an address. A secret does not expose its text, so this
    /// checks which candidate verifies its proof.
    /// </summary>
    private static string Proves(LinkSecrets secrets, string address)
    {
        Span<byte> proof = stackalloc byte[ClusterSecret.ProofBytes];
        secrets.For(address)[0].Prove(byDialler: true, [1], [2], proof);
        foreach (string text in new[] { "new", "old" })
        {
            if (new ClusterSecret(text).Verify(byDialler: true, [1], [2], proof))
                return text;
        }
        return "none";
    }
}
