using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>Lua's <c>math</c> library.</summary>
internal static class MathLibrary
{
    public static void Add(LibraryTable table, RedisRandom random)
    {
        table.Add("abs", Unary(Math.Abs)).Add("acos", Unary(Math.Acos)).Add("asin", Unary(Math.Asin)).Add("atan", Unary(Math.Atan))
            .Add("ceil", Unary(Math.Ceiling)).Add("cos", Unary(Math.Cos)).Add("cosh", Unary(Math.Cosh)).Add("deg", Unary(value => value / (Math.PI / 180)))
            .Add("exp", Unary(Math.Exp)).Add("floor", Unary(Math.Floor)).Add("log", Unary(Math.Log)).Add("log10", Unary(Math.Log10))
            .Add("rad", Unary(value => value * (Math.PI / 180))).Add("sin", Unary(Math.Sin)).Add("sinh", Unary(Math.Sinh)).Add("sqrt", Unary(Math.Sqrt))
            .Add("tan", Unary(Math.Tan)).Add("tanh", Unary(Math.Tanh))
            .Add("atan2", Binary(Math.Atan2)).Add("fmod", Binary(static (left, right) => left % right))
            .Add("mod", Binary(static (left, right) => left % right)).Add("pow", Binary(Math.Pow))
            .Add("ldexp", call => call.Return(Math.ScaleB(call.Number(1), call.Integer(2))))
            .Add("frexp", Frexp)
            .Add("modf", call => call.Return(
                Math.Truncate(call.Number(1)),
                double.IsInfinity(call.Number(1)) ? 0 : call.Number(1) - Math.Truncate(call.Number(1))))
            .Add("max", call => Choose(call, static (best, next) => next > best))
            .Add("min", call => Choose(call, static (best, next) => next < best))
            .Add("random", call => NextRandom(call, random))
            .Add("randomseed", call =>
            {
                random.Seed(call.Integer(1));
                return 0;
            })
            .Add("huge", double.PositiveInfinity)
            .Add("pi", Math.PI);
    }

    private static NativeBody Unary(Func<double, double> function) => call => call.Return(function(call.Number(1)));

    private static NativeBody Binary(Func<double, double, double> function) => call => call.Return(function(call.Number(1), call.Number(2)));

    private static int Choose(NativeCall call, Func<double, double, bool> isBetter)
    {
        double best = call.Number(1);
        for (int at = 2; at <= call.Count; at++)
        {
            double next = call.Number(at);
            if (isBetter(best, next))
                best = next;
        }
        return call.Return(best);
    }

    /// <summary>
    /// Implements <c>math.frexp</c>: returns m and e such that the value is m * 2^e, with |m| in [0.5, 1).
    /// </summary>
    private static int Frexp(NativeCall call)
    {
        double value = call.Number(1);
        if (value == 0 || !double.IsFinite(value))
            return call.Return(value, 0);
        int exponent = Math.ILogB(value) + 1;
        return call.Return(Math.ScaleB(value, -exponent), exponent);
    }

    private static int NextRandom(NativeCall call, RedisRandom random)
    {
        double fraction = random.Next();
        switch (call.Count)
        {
            case 0:
                return call.Return(fraction);
            case 1:
                int upper = call.Integer(1);
                return call.Return(upper >= 1 ? Math.Floor(fraction * upper) + 1 : throw call.ArgumentError(1, "interval is empty"));
            case 2:
                int low = call.Integer(1), high = call.Integer(2);
                return call.Return(low <= high ? Math.Floor(fraction * ((double)high - low + 1)) + low : throw call.ArgumentError(2, "interval is empty"));
            default:
                throw new LuaError("wrong number of arguments");
        }
    }
}
