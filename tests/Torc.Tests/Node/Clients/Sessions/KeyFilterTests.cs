using Torc.Base;
using Torc.Node.Clients.Sessions;

namespace Torc.Tests.Node.Clients.Sessions;

public sealed class KeyFilterTests
{
    [Fact]
    public void A_repeated_key_is_never_new_and_most_pipelines_have_no_false_match()
    {
        const int pipelines = 2_000, depth = 16;
        var random = new SeededRandom(1);
        int withFalseMatch = 0;
        for (int pipeline = 0; pipeline < pipelines; pipeline++)
        {
            KeyFilter filter = default;
            ulong[] keys = [.. Enumerable.Range(0, depth).Select(_ => random.Next())];
            bool areAllNew = true;
            foreach (ulong key in keys)
                areAllNew &= filter.Add(key);
            withFalseMatch += areAllNew ? 0 : 1;
            foreach (ulong key in keys)
                filter.Add(key).ShouldBeFalse();
        }
        withFalseMatch.ShouldBeLessThan(pipelines / 20);
    }
}
