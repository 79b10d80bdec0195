using Torc.Base;
using Torc.Node.Clients.Sessions;

namespace Torc.Tests.Node.Clients.Sessions;

public sealed class KeyFilterTests
{
    [Fact]
    public void The_filter_has_no_false_negatives_and_few_false_positives()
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
