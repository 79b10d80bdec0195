using Torc.Base;
using Torc.Storage.Directory;

namespace Torc.Tests.Storage.Directory;

public sealed unsafe class DirectoryPrefetchTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(60)]
    [InlineData(3_000)]
    [InlineData(200_000)]
    public void A_prefetch_finds_the_same_entry_as_a_lookup(int keys)
    {
        const ulong seed = 21;
        var random = new SeededRandom(seed);
        var model = new DirectoryModel();
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, model);
        for (int key = 0; key < keys; key++)
            KeyDirectoryTests.InsertNew(directory, model, random, random.Next());
        foreach (long address in model.Addresses)
            ShouldMatchLookup(directory, arena, model.HashOf(address), $"seed {seed}, {keys} keys");
        for (int absent = 0; absent < 1_000; absent++)
            ShouldMatchLookup(directory, arena, random.Next(), $"seed {seed}, {keys} keys");
    }

    private static void ShouldMatchLookup(KeyDirectory directory, BucketArena arena, ulong hash, string context)
    {
        bool isExpected = directory.TryFindFirst(hash, out long expected, out _);
        DirectoryPrefetch prefetch = default;
        directory.BeginPrefetch(hash, ref prefetch);
        bool isFound = false;
        ulong* found = null;
        while (prefetch.IsActive)
        {
            isFound.ShouldBeFalse(context); // A prefetch must stop at its first match.
            isFound = prefetch.Advance(arena, out found);
        }
        isFound.ShouldBe(isExpected, context);
        if (isExpected)
            Bucket.AddressOf(*found).ShouldBe(expected, context);
    }
}
