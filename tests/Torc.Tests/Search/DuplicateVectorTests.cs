using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Tests.Search;

/// <summary>
/// Tests that many copies of one vector in an HNSW index do not make other vectors, or each other, unreachable.
/// </summary>
public sealed class DuplicateVectorTests
{
    private const int Copies = 150, Others = 600;

    private readonly SeededRandom _random = new(3);
    private int _dimensions = 8;

    public enum Copy { Zero, Identical, Scaled, Jittered }

    [Theory]
    [InlineData("L2", Copy.Zero)]
    [InlineData("L2", Copy.Identical)]
    [InlineData("L2", Copy.Jittered)]
    [InlineData("COSINE", Copy.Zero)]
    [InlineData("COSINE", Copy.Scaled)]
    [InlineData("IP", Copy.Zero)]
    [InlineData("L2", Copy.Zero, 24)] // The zero vector is the nearest neighbor of most others.
    public void Other_vectors_find_themselves_before_and_after_the_copies_are_deleted(
        string metric, Copy kind, int dimensions = 8)
    {
        _dimensions = dimensions;
        SplitIndex index = NewIndex(metric);
        float[] original = kind == Copy.Zero ? new float[_dimensions] : RandomVector();
        for (int key = 0; key < Copies; key++)
        {
            float scale = kind == Copy.Scaled ? 1 + (float)_random.NextDouble() : 1;
            float jitter = kind == Copy.Jittered ? 1e-7f : 0;
            Put(index, $"copy{key}", [.. original.Select(x => (x * scale) + (jitter * (float)_random.NextDouble()))]);
        }
        float[][] others = [.. Enumerable.Range(0, Others).Select(_ => RandomVector())];
        for (int key = 0; key < Others; key++)
            Put(index, $"k{key}", others[key]);
        index.FinishMaintenance();
        Lost().ShouldBeEmpty();

        for (int key = 0; key < Copies; key++)
            index.Delete($"copy{key}");
        index.FinishMaintenance();
        Lost().ShouldBeEmpty();

        IEnumerable<int> Lost() =>
            Enumerable.Range(0, Others).Where(key => key % 5 == 0 && Nearest(index, others[key], 1)[0] != $"k{key}");
    }

    [Fact]
    public void Every_copy_is_found_while_copies_are_added_changed_and_deleted()
    {
        SplitIndex index = NewIndex("L2");
        float[][] shared = [RandomVector(), RandomVector(), RandomVector()];
        Dictionary<string, (int Vector, int Group)> model = [];
        for (int key = 0; key < Others; key++)
            Put(index, $"k{key}", RandomVector());
        index.FinishMaintenance();
        for (int step = 0; step < 200; step++)
        {
            string key = $"copy{_random.Below(40)}";
            model[key] = (_random.Below(shared.Length), _random.Below(2));
            if (_random.Chance(0.3) && model.Remove(key))
                index.Delete(key);
            else
                Put(index, key, shared[model[key].Vector], model[key].Group);
            if (_random.Chance(0.3))
                index.FinishMaintenance();

            int asked = _random.Below(shared.Length);
            bool filters = _random.Chance(0.5);
            string[] expected = [.. model.Keys.Where(copy => model[copy].Vector == asked)
                .Where(copy => !filters || model[copy].Group == 0)];
            Nearest(index, shared[asked], expected.Length, filters ? "@g:[0 0]" : "*")
                .ShouldBe(expected, ignoreOrder: true, $"step {step}");
        }
    }

    private SplitIndex NewIndex(string metric) => new(
        $"FT.CREATE i SCHEMA g NUMERIC v VECTOR HNSW 8 TYPE FLOAT32 DIM {_dimensions} DISTANCE_METRIC {metric} "
        + "EF_CONSTRUCTION 32");

    private static byte[] Bytes(float[] vector) => MemoryMarshal.AsBytes(vector.AsSpan()).ToArray();

    private static void Put(SplitIndex index, string key, float[] vector, int group = 0) =>
        index.Hash(key, "g", group, "v", Bytes(vector)).ShouldBeTrue();

    private static string[] Nearest(SplitIndex index, float[] vector, int count, string filter = "*") =>
        index.Keys($"{filter}=>[KNN {count} @v $v]", "PARAMS", 2, "v", Bytes(vector), "LIMIT", 0, 100);

    /// <summary>Returns a random unit vector, which is its own nearest neighbor in every metric.</summary>
    private float[] RandomVector()
    {
        float[] vector = [.. Enumerable.Range(0, _dimensions).Select(_ => (float)_random.NextDouble() - 0.5f)];
        float length = MathF.Sqrt(vector.Sum(static x => x * x));
        return [.. vector.Select(x => x / length)];
    }
}
